#!/bin/sh
# Runs Windows programs with Wine 10. The Wine 8 of Debian 12 cannot start V8.
#
#   wine.sh setup DIR                  installs Debian 13 with its Wine, and Node and Python for Windows, in DIR: 2.5 GB
#   wine.sh run DIR PROGRAM ARGS...    runs a Windows program, such as cmd.exe, in C:\
#   wine.sh stop DIR                   ends all Windows programs of DIR, and Wine itself
#
# DIR/c is the drive C:. Programs see no other files of this machine, and share its network.
#
# Needs root on Debian for x86-64, and micromamba for the packages of conda-forge. Installs nothing outside DIR. All
# mounts are private, so DIR can be deleted after `stop`.
set -eu

fail() {
  echo "wine.sh: $*" >&2
  exit 2
}

# Replaces this shell by a Linux program in DIR. It starts in the folder $1, and gets none of the user's variables.
enter() {
  folder=$1
  shift
  # shellcheck disable=SC2016
  exec unshare --mount sh -c 'mount -t proc proc "$0/proc" && mount --rbind /dev "$0/dev" && exec chroot "$0" "$@"' \
    "$dir/debian" /usr/bin/env -i -C "$folder" PATH=/usr/sbin:/usr/bin:/usr/lib/wine HOME=/root LANG=C.UTF-8 \
    WINEPREFIX=/wine WINEDEBUG=-all WINEDLLOVERRIDES=mscoree,mshtml= "$@"
}

# Starts Wine unless it runs. If the first program did that, Wine would keep its stdout open, and a pipe would never end.
boot() {
  (enter / flock --close /wine/boot.lock sh -c 'wineserver -k0 || { wineserver -p && wine64 wineboot; }') \
    </dev/null >>"$dir/wine.log" 2>&1 || fail "Wine does not start: see $dir/wine.log."
}

stop() {
  (enter / sh -c 'wineserver -k; wineserver -w')
}

setup() {
  command -v micromamba >/dev/null || fail "Install micromamba: it fetches Node and Python for Windows."
  # shellcheck disable=SC2016
  source=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' | head -n 1)
  [ -n "$source" ] || fail "apt knows no source of Debian: run apt-get update."
  mkdir -p "$dir/downloads"
  cd "$dir/downloads"
  apt-get -o APT::Sandbox::User=root download debootstrap
  dpkg-deb --extract debootstrap_*.deb .
  DEBOOTSTRAP_DIR=$PWD/usr/share/debootstrap unshare --mount usr/sbin/debootstrap --variant=minbase \
    --keyring=/usr/share/keyrings/debian-archive-keyring.gpg trixie "$dir/debian" "$source"
  (enter / DEBIAN_FRONTEND=noninteractive sh -c 'apt-get update &&
    apt-get install -y -o Dpkg::Options::=--force-unsafe-io --no-install-recommends wine64 && apt-get clean')
  cd "$dir"
  rm -r downloads
  mkdir debian/wine
  boot
  micromamba create --yes --quiet --prefix "$dir/debian/wine/drive_c/tools" --platform win-64 \
    --channel conda-forge nodejs python
  (enter / wine64 reg add 'HKCU\Environment' /v PATH /d 'C:\tools;C:\ring\npm' /f)
  stop
  # Last: the link shows that the setup is complete.
  ln -s debian/wine/drive_c c
}

[ $# -ge 2 ] || fail "Usage: wine.sh setup DIR | wine.sh run DIR PROGRAM ARGS... | wine.sh stop DIR"
[ "$(id -u)" = 0 ] || fail "This needs root, for chroot."
command=$1
dir=$(realpath -m "$2")
shift 2
case $command in
  setup)
    [ ! -L "$dir/c" ] || exit 0
    [ -z "$(ls -A "$dir" 2>/dev/null)" ] || fail "$dir has other files, or an incomplete setup: delete it."
    setup
    ;;
  run)
    boot
    enter /wine/drive_c wine64 "$@"
    ;;
  stop) stop ;;
  *) fail "There is no command $command: use setup, run or stop." ;;
esac
