# Replaces this shell by the program in "$@", which may begin with variables for it, as for `env`. The program gets only
# the environment variables that it reads, and none that configure Deno. Other users can see the arguments of a process,
# so secret values are not passed as arguments.
run() {
  for name in $(env | LC_ALL=C sed -n 's/^\([A-Za-z_][A-Za-z0-9_]*\)=.*/\1/p'); do
    # Some shells have variables that cannot be removed, such as UID.
    case $name in @ENVIRONMENT@) ;; *) unset "$name" 2>/dev/null || : ;; esac
  done
  # By default, glibc keeps freed memory for each thread, and up to 64 MB more after large blocks were freed. Even
  # with two arenas, the 40 MB in which Deno parses the program at its first start may never be used again.
  exec env MALLOC_ARENA_MAX=1 MALLOC_TRIM_THRESHOLD_=131072 "$@"
}
