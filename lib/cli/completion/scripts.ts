/**
 * The scripts that shells load. Each passes the typed words to `ring completion --words`, which prints one candidate in
 * each line. Without candidates, the shell completes local files. After a slash it adds no space.
 */
export const scripts: ReadonlyMap<string, string> = new Map(Object.entries({
  bash: `\
_ring() {
  local word words=()
  COMPREPLY=()
  [[ \${COMP_WORDS[COMP_CWORD]} == [\\"\\']* ]] && return
  for word in "\${COMP_WORDS[@]:1:COMP_CWORD}"; do
    # Bash splits --to=NAME into three words. \`read\` removes the backslashes.
    [[ $word == = ]] || { IFS= read word <<<"$word"; words+=("$word"); }
  done
  [[ \${COMP_WORDS[COMP_CWORD]} == = ]] && words+=("")
  while IFS= read -r word; do
    printf -v word %q "$word"
    COMPREPLY+=("$word")
  done < <("\${COMP_WORDS[0]}" completion --words -- "\${words[@]}" 2>/dev/null)
  [[ \${COMPREPLY[0]} == */ ]] && compopt -o nospace 2>/dev/null
  return 0
}
complete -o default -F _ring ring
`,
  zsh: `\
#compdef ring
_ring() {
  local -a found
  found=(\${(f)"$(\${(Q)words[1]} completion --words -- "\${(@Q)words[2,CURRENT]}" 2>/dev/null)"})
  (( $#found )) || { _files; return; }
  compadd -S '' -- \${(M)found:#*/}
  compadd -- \${found:#*/}
}
if [[ $funcstack[1] == _ring ]]; then _ring "$@"; else compdef _ring ring; fi
`,
  fish: `\
function __ring_complete
    set -l words (commandline -opc)
    set -l last (commandline -ct | string unescape)
    set -l found ($words[1] completion --words -- $words[2..] "$last" 2>/dev/null)
    if set -q found[1]
        printf '%s\\n' $found
    else
        __fish_complete_path (commandline -ct)
    end
end
complete -c ring -f -a '(__ring_complete)'
`,
  powershell: `\
Register-ArgumentCompleter -Native -CommandName ring -ScriptBlock {
  param($last, $command, $cursor)
  $program, $words = $command.CommandElements | Where-Object { $_.Extent.StartOffset -lt $cursor } |
    ForEach-Object { $_.Extent.Text.Trim("'", '"') }
  # Older versions of PowerShell drop an empty argument.
  $end = if ($last -eq '') { '--new-word' } else { '--words' }
  & $program completion $end '--' $words 2>$null | ForEach-Object {
    $text = [System.Management.Automation.Language.CodeGeneration]::EscapeSingleQuotedStringContent($_)
    if ($_ -match '^[\\w./-]+$') { $_ } else { "'$text'" }
  }
}
`,
}));
