# Leaves only the environment variables that the program reads, and none that configure Deno.
set_environment() {
  for name in $(env | LC_ALL=C sed -n 's/^\([A-Za-z_][A-Za-z0-9_]*\)=.*/\1/p'); do
    # Some shells have variables that cannot be removed, such as UID.
    case $name in @ENVIRONMENT@) ;; *) unset "$name" 2>/dev/null || : ;; esac
  done
  # By default, glibc keeps freed memory for each thread, and up to 64 MB more after large blocks were freed.
  export MALLOC_ARENA_MAX=1 MALLOC_TRIM_THRESHOLD_=131072
}

# Chooses the cache of a user who does not own the program. Services and containers have no folder for caches, and get
# none. But at a terminal, Deno complains if it has no cache. Under sudo, HOME may be that of another user.
# shellcheck disable=SC3067
choose_user_cache() {
  if [ -O "$HOME" ]; then caches=$HOME/.cache; else caches=~root/.cache; fi
  case ${XDG_CACHE_HOME-} in /*) caches=$XDG_CACHE_HOME ;; esac
  DENO_DIR=/dev/null/deno
  if [ -O "$caches" ] || { [ -t 2 ] && [ ! -e "$caches" ] && [ -O "${caches%/*}" ]; }; then
    DENO_DIR=$caches/ring/deno_dir
  fi
}

# Replaces this shell by the Deno $1, which runs the program in the folder $2 with the other arguments. First asks the
# program for the permissions of this command (lib/cli/start/start.ts).
run() {
  # A unit of systemd without User= has no HOME, and would miss the rings that root has joined.
  [ -n "${HOME-}" ] || HOME=$({ getent passwd "$(id -u)" | cut -d : -f 6; } 2>/dev/null) || :
  export HOME
  set_environment
  DENO_DIR=$2/deno_dir
  # The cache is in the program's folder, so that it is removed with it. But dpkg removes only its own files.
  # shellcheck disable=SC3067
  if [ ! -O "$2" ] || [ "$2" = /usr/lib/ring ]; then choose_user_cache; fi
  export DENO_DIR DENO_NO_UPDATE_CHECK=1
  deno=$1 start=$2/start.js
  shift 2
  permissions=$("$deno" run @FLAGS@ "$start" --permissions "$@" </dev/null) || {
    code=$?
    # The program itself answers this question with the exit code 0 or 2.
    [ "$code" != 1 ] || echo "ring: @DAMAGED@" >&2
    exit "$code"
  }
  # The shell would take [2001:db8::1] for a pattern.
  set -f
  # shellcheck disable=SC2086
  exec "$deno" run $permissions @FLAGS@ "$start" "$@"
}
