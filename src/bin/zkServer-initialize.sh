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
  echo "zkServer-initialize.sh: this shell cannot read it with a dot; leave out the dot" >&2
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
  --configfile  the configuration, by default $ZOOCFG
  --myid        number of a member of an ensemble, N in its line server.N
  --force       delete the data and the myid that are there"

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
[ -f "$ZOOCFG" ] || fail "Unable to find config file at $ZOOCFG; name it with --configfile"
read_config
data=$(value_of dataDir)
[ -n "$data" ] || fail "Unable to determine dataDir from $ZOOCFG, where it is not set"
logs=$(value_of dataLogDir)
logs=${logs:-$data}

kind=data
for folder in "$data" "$logs"; do
  if [ ! -d "$folder/version-2" ]; then
    kind=txnlog
    continue
  fi
  [ -n "$force" ] || fail "ZooKeeper $kind directory already exists at $folder; --force deletes all data of this server, with myid: $data/version-2, $logs/version-2"
  # A running server holds a lock on the directory.
  if command -v flock >/dev/null && ! flock -n "$folder" true; then
    fail "a server uses $folder; stop it first"
  fi
done

for folder in "$data" "$logs"; do
  rm -rf "$folder/myid" "$folder/version-2"
  # With db.autocreate=false, a server starts with empty directories only if the `initialize` file exists.
  # ZooKeeper looks for it in dataLogDir.
  mkdir -p "$folder/version-2" || exit 1
  : >"$folder/initialize"
done
if [ -n "$myid" ]; then
  echo "Using myid of $myid"
  echo "$myid" >"$data/myid"
else
  echo "No myid provided: a member of an ensemble needs its number in $data/myid"
fi
