#!/bin/sh
# Installs the command `ring` from the files of a release, which are beside this script or at a URL:
#
#   sh install.sh [URL]
#
# Chooses the file for this machine, and compares its checksum with SHA256SUMS. Installs it in RING_BIN, in
# /usr/local/bin if the user can write there, or in ~/.local/bin.
set -eu

fail() {
  echo "install.sh: $*" >&2
  exit 1
}

case $(uname -s) in
  Linux) system=linux ;;
  Darwin) system=macos ;;
  *) fail "There is no file for $(uname -s). Install the npm package instead, or use a container image." ;;
esac
case $(uname -m) in
  x86_64 | amd64) processor=x64 ;;
  aarch64 | arm64) processor=arm64 ;;
  *) fail "There is no file for the processor $(uname -m): only for x86-64 and ARM64." ;;
esac
if [ "$system" = linux ] && ls /lib/ld-musl-* >/dev/null 2>&1 && ! ls /lib*/ld-linux-* >/dev/null 2>&1; then
  fail "This system has no GNU C library, which Deno needs (Alpine Linux has none): use the container image."
fi
# A Raspberry Pi can have a 64-bit kernel, which uname describes, and a 32-bit system.
if [ "$(getconf LONG_BIT 2>/dev/null)" = 32 ]; then
  fail "This is a 32-bit system, and ring needs 64 bits: install the 64-bit version of the system."
fi
name=ring-$system-$processor

from=${1-$(dirname "$0")}
new=$(mktemp -d)
trap 'rm -rf "$new"' EXIT
fetch() {
  file=$1
  case $from in
    http://* | https://*)
      if command -v curl >/dev/null; then
        curl -fsSL -o "$new/$file" "${from%/}/$file" || fail "Cannot download ${from%/}/$file."
      else
        wget -q -O "$new/$file" "${from%/}/$file" || fail "Cannot download ${from%/}/$file."
      fi
      ;;
    *) cp "$from/$file" "$new/$file" || fail "Give the URL of the release: sh install.sh URL" ;;
  esac
}
fetch SHA256SUMS
fetch "$name"

# Linux has sha256sum, macOS has shasum.
if command -v sha256sum >/dev/null; then sum=$(sha256sum <"$new/$name"); else sum=$(shasum -a 256 <"$new/$name"); fi
grep -qx "${sum%% *}  $name" "$new/SHA256SUMS" ||
  fail "$name is damaged: its checksum is not the one in SHA256SUMS. Download it again."

bin=${RING_BIN-/usr/local/bin}
if [ -z "${RING_BIN-}" ] && [ ! -w "$bin" ]; then bin=$HOME/.local/bin; fi
mkdir -p "$bin"
# Tries the new file first. A running server keeps the old one.
cp "$new/$name" "$bin/.ring.new"
chmod 755 "$bin/.ring.new"
version=$("$bin/.ring.new" --version) || {
  rm -f "$bin/.ring.new"
  fail "$name does not start on this machine. Nothing was changed."
}
mv -f "$bin/.ring.new" "$bin/ring"
# `man` looks for pages beside the folders on the PATH. The program works without its page.
if grep -q '  ring\.1$' "$new/SHA256SUMS"; then
  (fetch ring.1 && mkdir -p "$bin/../share/man/man1" && cp "$new/ring.1" "$bin/../share/man/man1/") ||
    echo "The man page was not installed." >&2
fi
echo "Installed $version as $bin/ring."
case :$PATH: in *":$bin:"*) ;; *) echo "Add $bin to your PATH." ;; esac
echo "On the first machine, run: ring server --ip ADDRESS --site www/"
echo "It prints the command for the others: ring server --join INVITATION"
