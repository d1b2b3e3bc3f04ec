# Clients run a smaller program, without the server: it starts faster.
case ${1-} in server | lab | grade | upgrade | help | -h | -help | --help) program=ring.js ;; *) program=client.js ;; esac
