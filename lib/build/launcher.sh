#!/bin/sh
# The command `ring` of the npm package. It runs the program beside this file with Deno, which is another package.
# Made by lib/build/package.ts.

# npm installs a link to this file.
self=$0
while [ -L "$self" ]; do
  target=$(readlink "$self")
  case $target in /*) self=$target ;; *) self=$(dirname "$self")/$target ;; esac
done
here=$(cd "$(dirname "$self")" && pwd -P) || exit 1

@RUN@

export RING_PROGRAM="$here/ring"

# npm installs Deno inside this package, or beside it.
for deno in "$here"/../node_modules/@deno/*/deno "$here"/../../@deno/*/deno; do
  if [ -x "$deno" ]; then run "$deno" "$here" "$@"; fi
done

# Otherwise uses the `deno` on the PATH. It may be a script, so ask Deno itself for its path.
version='@DENO_VERSION@'
code="if (Deno.version.deno === '$version') console.log(Deno.execPath())"
deno=$(deno eval --no-config "$code" 2>/dev/null)
if [ -n "$deno" ]; then run "$deno" "$here" "$@"; fi

echo "ring: Cannot find Deno $version: install ring-server without --omit=optional," \
  "or put this version of deno on the PATH." >&2
exit 1
