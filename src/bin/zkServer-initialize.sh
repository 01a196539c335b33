#!/bin/sh
# Initializes the data directories of a new server, like the Apache ZooKeeper script of the same name.

# If this file is sourced, run it in a child shell so that the caller can continue. Bash and zsh expose the
# name of a sourced file, but dash does not.
# shellcheck disable=SC3028
if [ "${BASH_SOURCE:-$0}" != "$0" ] || [ "${ZSH_EVAL_CONTEXT:-toplevel}" != toplevel ]; then
  sh "${BASH_SOURCE:-$0}" "$@"
  return
fi
package=$(dirname "$(readlink -f "$0" || echo "$0")")
if [ ! -f "$package/env.sh" ]; then
  echo "zkServer-initialize.sh: cannot be sourced in this shell; run the script directly" >&2
  return 1
fi

ZOOBINDIR=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=src/bin/env.sh
. "$package/env.sh"

# As in ZooKeeper, errors also go to standard output.
fail() {
  echo "$1"
  exit 1
}

usage="usage: $0 [--configfile=<zoo.cfg>] [--myid=<1 to 255>] [--force]
  --configfile  configuration file (default: $ZOOCFG)
  --myid        server ID of this ensemble member (the N in server.N)
  --force       delete any existing data and myid file"

myid='' force=''
while [ $# -gt 0 ]; do
  case $1 in
    --configfile=?*) ZOOCFG=${1#*=} ;;
    --myid=?*) myid=${1#*=} ;;
    --configfile | --myid)
      [ $# -gt 1 ] || fail "$usage"
      if [ "$1" = --myid ]; then myid=$2; else ZOOCFG=$2; fi
      shift
      ;;
    --force) force=yes ;;
    *) fail "$usage" ;;
  esac
  shift
done

case $myid in
  *[!0-9]*) fail "--myid=$myid: must be a number" ;;
esac
[ -f "$ZOOCFG" ] || fail "Unable to find config file at $ZOOCFG; specify its path with --configfile"
read_config
data=$(get_setting dataDir)
[ -n "$data" ] || fail "Unable to determine dataDir from $ZOOCFG, because the file does not set it"
logs=$(get_setting dataLogDir)
logs=${logs:-$data}

kind=data
for directory in "$data" "$logs"; do
  if [ ! -d "$directory/version-2" ]; then
    kind=txnlog
    continue
  fi
  [ -n "$force" ] || fail "ZooKeeper $kind directory already exists at $directory; use --force to delete this server's myid file and all of its data ($data/version-2, $logs/version-2)"
  # A running server holds a lock on the directory.
  if command -v flock >/dev/null && ! flock -n "$directory" true; then
    fail "$directory is in use by a running server; stop the server first"
  fi
done

for directory in "$data" "$logs"; do
  rm -rf "$directory/myid" "$directory/version-2"
  # With db.autocreate=false, a server starts with empty directories only if the `initialize` file exists.
  # ZooKeeper looks for it in dataLogDir. With this content, it does not let a replaced disk vote.
  mkdir -p "$directory" && (umask o= && mkdir "$directory/version-2") || exit 1
  echo 'first start' >"$directory/initialize"
done
if [ -n "$myid" ]; then
  echo "Using myid of $myid"
  echo "$myid" >"$data/myid"
else
  echo "No myid provided: if this server is an ensemble member, write its server ID to $data/myid"
fi
