#!/bin/sh
# The command `ring` of the package for Debian. Made by lib/build/debian.ts.

@RUN@

export RING_PROGRAM=/usr/bin/ring
run /usr/lib/ring/deno /usr/lib/ring "$@"
