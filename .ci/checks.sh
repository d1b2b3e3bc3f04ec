# shellcheck shell=bash
# Runs the checks that `.ci/run` lists, and gives the verdict. A check passes only if it ends in time, with exit code 0.

export NO_COLOR=1 CI=true
# With it Deno ends every failure in "Stack backtrace: 0: <unknown>", as if it had crashed.
unset RUST_BACKTRACE

# Whether `--all` was given, and the names of the checks to run; none means each one.
is_all=false
chosen=()
for word; do
  case $word in
    --all) is_all=true ;;
    -h | --help) exec sed -n '1d; /^#/!q; s/^# \?//p' .ci/run ;;
    -*) echo "Unknown flag $word. See .ci/run --help" >&2 && exit 2 ;;
    *) chosen+=("$word") ;;
  esac
done

# Has the output of each check, and the file `results`: a line "passed|failed|skipped COUNT [WHAT]" for each finding.
logs=${CI_LOGS:-.cache/ci}
mkdir -p "$logs"
rm -f "$logs"/*.log
: >"$logs/results"
: >"$logs/minutes"

# The exit code with which a check says that this machine lacks a program for it. Its last line says which.
skipped_code=77

# The names of the checks that may be skipped, or may skip tests. In any other check, that is a failure.
may_skip=" ${CI_MAY_SKIP:-} "

trap 'end_processes "$$:.*"' EXIT
trap 'exit 130' INT TERM

is_chosen() {
  [[ ${#chosen[@]} -eq 0 || " ${chosen[*]} " == *" $1 "* ]]
}

# needs NAME THING…: tells a user without root what a check lacks. A thing is `root`, `namespaces`, or a program.
needs() {
  local name=$1 thing lacking=()
  [[ $(id -u) -ne 0 ]] && is_chosen "$name" || return 0
  for thing in "${@:2}"; do
    case $thing in
      root) false ;;
      namespaces) unshare --map-root-user --net --mount true ;;
      *) command -v "$thing" ;;
    esac &>/dev/null || lacking+=("$thing")
  done
  [[ ${#lacking[@]} -gt 0 ]] || return 0
  echo "Without root, the check $name cannot run in full. It needs: ${lacking[*]}"
  [[ $may_skip == *" $name "* ]] || echo "  The run will fail, unless CI_MAY_SKIP names $name."
}

# check NAME MINUTES COMMAND…: runs a check for at most so long, and then ends all processes that it has started.
check() {
  local name=$1 seconds=${CI_LIMIT_SECONDS:-$(($2 * 60))} log=$logs/$1.log began=$SECONDS process code
  shift 2
  is_chosen "$name" || return 0
  echo "== $name: $*"
  : >"$log"
  # `timeout` makes a process group. The variable marks the processes that leave it, as Chromium does.
  CI_CHECK=$$:$name timeout --kill-after=10 "$seconds" "$@" </dev/null >>"$log" 2>&1 &
  process=$!
  tail --lines=+1 --follow --sleep-interval=0.1 --pid="$process" "$log" &
  wait "$process"
  code=$?
  kill -KILL -- "-$process" 2>/dev/null
  end_processes "$$:$name"
  wait $!
  echo "== $name: exit code $code after $((SECONDS - began)) s"
  minutes_line "$name" $((SECONDS - began)) >>"$logs/minutes"
  if [[ $code -ne 0 && $((SECONDS - began)) -ge $seconds ]]; then
    echo "failed 1 $name: did not finish in $seconds s"
  else
    results_of "$name" "$code"
  fi >>"$logs/results"
}

# minutes_line NAME SECONDS
minutes_line() {
  printf '%3d:%02d  %s\n' $(($2 / 60)) $(($2 % 60)) "$1"
}

# Prints how long each check has taken, and the whole run. Some checks run at the same time.
print_minutes() {
  wait
  cat "$logs/minutes"
  minutes_line "in all" $SECONDS
}

# Kills the processes whose variable CI_CHECK matches the pattern $1.
end_processes() {
  grep -lszx "CI_CHECK=$1" /proc/[0-9]*/environ | cut -d / -f 3 | xargs -r kill -KILL 2>/dev/null
}

# Prints the results of the check $1, which has ended with the exit code $2. Each test of Deno counts; a check without
# tests counts as one.
results_of() {
  local name=$1 code=$2 log=$logs/$1.log passed failed skipped
  if [[ $code -eq $skipped_code ]]; then
    echo "skipped 1 $name: $(tail -n 1 "$log")"
    return
  fi
  # Deno's last line is like "ok | 12 passed (3 steps) | 0 failed | 1 ignored".
  read -r passed failed < <(sed -nE 's/^(ok|FAILED) \| ([0-9]+) passed.* \| ([0-9]+) failed.*/\2 \3/p' "$log" | tail -n 1)
  # That of `deno task test` is like "12 passed, 0 failed, 1 skipped".
  [[ -n $passed ]] || read -r passed failed skipped < <(sed -nE 's/^([0-9]+) passed, ([0-9]+) failed, ([0-9]+) skipped$/\1 \2 \3/p' "$log")
  if [[ ${skipped:-0} -gt 0 ]]; then echo "skipped $skipped $name: $skipped of its tests"; fi
  echo "passed ${passed:-$((code == 0))}"
  if [[ $code -ne 0 || $failed -gt 0 ]]; then echo "failed $((failed > 0 ? failed : 1)) $name: exit code $code"; fi
  sed -nE "s/^ *(.*) \.\.\. ignored \(.*/skipped 1 $name: \1/p" "$log"
}

# Waits for the checks in the background, names what was skipped or has failed, and prints the sums. Fails if a check has.
verdict() {
  local name
  wait
  for name in "${chosen[@]}"; do
    [[ -f $logs/$name.log ]] || echo "failed 1 $name: there is no such check$($is_all || echo " without --all")" >>"$logs/results"
  done
  sed -nE 's/^skipped [0-9]+ ([^:]+):.*/\1/p' "$logs/results" | sort -u | while read -r name; do
    [[ $may_skip == *" $name "* ]] ||
      echo "failed 1 $name: not all of it ran. To allow that: CI_MAY_SKIP=$name" >>"$logs/results"
  done
  # Often only the end of the output is kept, so the errors are repeated, and the reasons for skipping tests.
  find "$logs" -name '*.log' -exec sed -n '/^ ERRORS/,/^FAILED |/p; /^FAILED: /,/^To repeat it: /p' {} + | cut -c 1-300 | head -n 100
  find "$logs" -name '*.log' -exec grep -aHE '^seed [0-9]+ --.*, step [0-9]+: ' {} + | cut -c 1-300 | head -n 20
  find "$logs" -name '*.log' -exec grep -ahE '^[A-Z].* (is|are) ignored[:.] ' {} + | grep -vF ' ... ' | sort -u
  sed -n 's/^skipped [0-9]* /SKIPPED /p' "$logs/results"
  sed -n 's/^failed [0-9]* /FAILED /p' "$logs/results"
  awk '{ sum[$1] += $2 }
    END { printf "%d passed, %d failed, %d skipped\n", sum["passed"], sum["failed"], sum["skipped"]; exit sum["failed"] > 0 }' \
    "$logs/results"
}
