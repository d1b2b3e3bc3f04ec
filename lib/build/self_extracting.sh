#!/bin/sh
# ring in one file: this script, then the files of the program and Deno, both compressed.
#
# The first start unpacks them into a private directory in the user's cache. Every start checks that
# the files are complete and belong to the user, and then runs the program.
# The cache may be deleted while no server runs. Made by lib/build/executable.ts.

content='@CONTENT@'         # SHA-256 of the unpacked files
head_bytes='@HEAD_BYTES@'   # this script, with line breaks at its end
packed_bytes='@PACKED_BYTES@' # the compressed files of the program; the rest of the file is Deno
names='@NAMES@' # the files of the program and deno, sorted
files='@FILES@' # the same as NAME:BYTES
runtime_bytes='@RUNTIME_BYTES@'
runtime_crc='@RUNTIME_CRC@' # as cksum prints it

self=$0
case $self in */*) ;; *) [ -f "./$self" ] && self=./$self || self=$(command -v -- "$self") ;; esac

@RUN@

# Whether $1, or its first existing parent, belongs to the user, or is a shared directory such as /tmp.
is_own() {
  existing=$1
  until [ -e "$existing" ] || [ -L "$existing" ]; do
    existing=${existing%/*}
    existing=${existing:-/}
  done
  read -r mode links owner rest <<END
$(LC_ALL=C ls -lnd "$existing" 2>/dev/null)
END
  case $mode in d????????[tT]*) ;; *) [ "$owner" = "$(id -u)" ] ;; esac
}

# Whether directory $1 contains the program and Deno in their full sizes, and all of it belongs to the
# user. Runs only one other program, `ls`, so that a start is fast.
# shellcheck disable=SC2086
is_whole() {
  [ -O "$1" ] && {
    read -r mode links user group size rest &&
      case $mode in drwx------*) ;; *) false ;; esac &&
      read -r mode links owner group size rest &&
      case $mode in d????-??-?*) [ "$owner" = "$user" ] ;; *) false ;; esac &&
      for file in $files; do
        read -r mode links owner group size rest &&
          case $mode in -r-x------*) [ "$owner $size" = "$user ${file#*:}" ] ;; *) false ;; esac ||
          return 1
      done
  } <<END
$(cd "$1" 2>/dev/null && LC_ALL=C ls -lnd . .. $names 2>/dev/null)
END
}

# Copies the same Deno from another version beside directory $1 to the file $2. That is much quicker
# than gzip, and after an upgrade, visitors wait for it.
copy_runtime() {
  for other in "${1%/*}"/*; do
    [ -O "$other" ] && [ ! -L "$other" ] && [ -O "$other/deno" ] &&
      [ -n "$(find "$other/deno" -prune -type f -perm 500 -size "${runtime_bytes}c")" ] &&
      cat "$other/deno" >"$2" && [ "$(cksum <"$2")" = "$runtime_crc $runtime_bytes" ] && return
  done
  return 1
}

# Unpacks into directory $1. Each file is checked (gzip checks its CRC-32 and length, and Deno must
# run) and then moved into place. So two starts at the same time do not disturb each other, and a
# damaged directory can be repaired while it is in use.
unpack() (
  umask 077
  mkdir -p "$1" && chmod 700 "${1%/*}" "$1" || exit 1
  # Containers that share a cache can have the same process ID.
  new=$(mktemp -d "$1/new.XXXXXX") || exit 1
  trap 'rm -rf "$new"' EXIT
  trap 'exit 1' HUP INT TERM
  find "$1" -name 'new.*' -prune -mtime +1 -exec rm -rf {} +
  tail -c "+$((head_bytes + 1))" <"$self" | head -c "$packed_bytes" |
    gzip -dc >"$new/packed" || exit 1
  end=0
  for file in $files; do
    case $file in deno:*) continue ;; esac
    tail -c "+$((end + 1))" "$new/packed" | head -c "${file#*:}" >"$new/${file%:*}" || exit 1
    end=$((end + ${file#*:}))
  done
  copy_runtime "$1" "$new/deno" ||
    tail -c "+$((head_bytes + packed_bytes + 1))" <"$self" | gzip -dc >"$new/deno" || exit 1
  chmod 500 "$new"/* || exit 1
  env -i DENO_DIR="$new" "$new/deno" --version >"$new/version" || {
    # Linux programs name their processor in these bytes.
    [ "$(uname)" != Linux ] ||
      [ "$(od -An -tx1 -j 18 -N 2 "$new/deno")" = "$(od -An -tx1 -j 18 -N 2 /bin/sh)" ] ||
      echo "Deno does not run here: perhaps this file is for another processor"
    exit 1
  }
  for name in $names; do
    if [ -d "$1/$name" ] && [ ! -L "$1/$name" ]; then rm -rf "${1:?}/$name"; fi
    mv -f "$new/$name" "$1/$name" || exit 1
  done
  prune "$1"
)

# Removes other versions beside directory $1 that have not been used for a month.
prune() {
  for old in "${1%/*}"/*; do
    case ${old##*/} in *[!0-9a-f]*) continue ;; esac
    [ "$old" = "$1" ] || [ -n "$(find "$old" -prune -mtime -30)" ] ||
      [ -n "$(find "$old/used" -mtime -30 2>/dev/null)" ] || rm -rf "$old"
  done
}

# Runs the program from a directory in $1, after unpacking it if needed. If that fails, returns with a
# reason.
start() {
  directory=$1/$content
  shift
  if ! is_whole "$directory"; then
    if ! is_own "$directory"; then
      reason="$directory belongs to another user"
      return
    fi
    reason=$(unpack "$directory" 2>&1) || return
    reason="$directory belongs to another user, or is not private"
    is_whole "$directory" || return
  fi
  { true >"$directory/used"; } 2>/dev/null || true # the disk may be read-only
  case $self in /*) ;; *) self=$PWD/${self#./} ;; esac
  export RING_PROGRAM="$self"
  run "$directory/deno" "$directory" "$@"
}

case ${XDG_CACHE_HOME-} in /*) start "$XDG_CACHE_HOME/ring" "$@" ;; esac
case ${HOME-} in /*) start "$HOME/.cache/ring" "$@" ;; esac
case ${TMPDIR-} in /*) ;; *) TMPDIR=/tmp ;; esac
start "$TMPDIR/ring-$(id -u)" "$@"
echo "ring: Cannot unpack $self ($((runtime_bytes / 1000000)) MB) into a cache directory:" \
  "$(echo "$reason" | tail -n 1). Set XDG_CACHE_HOME to another directory." >&2
exit 1
