# Sets $net to the network permission: this machine, private networks, the hosts in RING_NET, host names in the arguments,
# and the servers of rings that the user has joined. --public, --join, `ring join` and --domain allow all addresses;
# --notify allows the host of its URL. The metadata services of clouds are always denied, by another flag.
#
# Sets $programs to the permission to run other programs, which only `ring upgrade` and `ring grade` have.
net='@NET@'
more=${RING_NET-}
programs=
data=${RING_DATA:-ring-data}

# Adds the permission that the flag $1 needs with the value $2.
allow() {
  host=$2
  case $1 in
    public | join | domain) net=--allow-net ;;
    notify) host=${host#*://} && host=${host%%[/?#]*} ;;
    data) data=$host && return ;;
    i | ip | prev-ip | advertise | http-ip) ;;
    *) return 0 ;;
  esac
  case ${host%:*} in
    # Private IPv6: the other servers are in the same network, but Deno cannot allow an IPv6 network. Allows all.
    [Ff][Dd]*:* | \[[Ff][Dd]*) net=--allow-net ;;
    # The program rejects names that are not valid. Other IP addresses need no permission of their own.
    -* | *[!A-Za-z0-9.-]* | '') ;;
    *[A-Za-z]*) [ "$1" = advertise ] && net=--allow-net || more=$more,${host%:*} ;;
  esac
}

flag=
for word; do
  [ -z "$flag" ] || allow "$flag" "$word"
  flag=
  case $word in -*) flag=${word#-} && flag=${flag#-} ;; esac
  case $flag in *=*) allow "${flag%%=*}" "${flag#*=}" && flag= ;; *) allow "$flag" '' ;; esac
done
# Flags can be variables, too.
case ${RING_PUBLIC-} in true | 1) net=--allow-net ;; esac
allow ip "${RING_IP-}"
case ${1-} in
  join) net=--allow-net ;;
  grade) programs=--allow-run ;;
  upgrade) net=--allow-net programs=--allow-run ;;
  server)
    [ -z "${RING_JOIN-}${RING_DOMAIN-}" ] || net=--allow-net
    allow prev-ip "${RING_PREV_IP-}"
    allow advertise "${RING_ADVERTISE-}"
    allow http-ip "${RING_HTTP_IP-}"
    allow notify "${RING_NOTIFY-}"
    ;;
esac
# The addresses that servers have saved (lib/cli/server/server_folder.ts), also as services, and those of joined rings.
for known in ring-data/*/ip ring-data/*/advertise "$data/ip" "$data/advertise" \
  /var/lib/ring/ring-data/*/ip /usr/local/var/ring/ring-data/*/ip \
  "${XDG_CONFIG_HOME:-${HOME-}/.config}"/ring/*.json; do
  [ -r "$known" ] || continue
  hosts=$(sed -n -e 's/^ *"\([][0-9A-Za-z.:-]*\):[0-9]*",*$/\1/' -e '/^[][0-9A-Za-z.:-]*$/p' "$known")
  # The shell would take [2001:db8::1] for a pattern, which a file named `2` matches.
  set -f
  for host in $hosts; do
    more=$more,$host
    case $known in *.json) ;; *) allow "${known##*/}" "$host" ;; esac
  done
  set +f
done
more=${more#,}
case $more in
  '') ;;
  *[!]A-Za-z0-9.,:_*/[-]* | *,,* | *,)
    echo "ring: Cannot read RING_NET: it must be a list of hosts, separated by commas." >&2
    exit 2
    ;;
  *) [ "$net" = --allow-net ] || net=$net,$more ;;
esac
