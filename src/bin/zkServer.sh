#!/bin/sh
# Starts and stops a server, like the Apache ZooKeeper script of the same name. It has the same commands,
# variables, files, and exit codes, and prints the same messages to standard output, because watchdogs match
# them. The zabra executable does the actual work.

# If this file is sourced, run it in a child shell so that the caller can continue. Bash and zsh expose the
# name of a sourced file, but dash does not.
# shellcheck disable=SC3028
if [ "${BASH_SOURCE:-$0}" != "$0" ] || [ "${ZSH_EVAL_CONTEXT:-toplevel}" != toplevel ]; then
  sh "${BASH_SOURCE:-$0}" "$@"
  return
fi
package=$(dirname "$(readlink -f "$0" || echo "$0")")
if [ ! -f "$package/env.sh" ]; then
  echo "zkServer.sh: cannot be sourced in this shell; run the script directly" >&2
  return 1
fi

ZOOBINDIR=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=src/bin/env.sh
. "$package/env.sh"
# shellcheck source=src/bin/process.sh
. "$package/process.sh"

subcommand=${1:-}
case ${2:-} in
  '') ;;
  */*) ZOOCFG=$2 ;;
  *) ZOOCFG=$ZOOCFGDIR/$2 ;;
esac
# ZooKeeper's script silently ignores extra arguments.
[ $# -le 2 ] || echo "$0: ignoring extra arguments; put options in SERVER_JVMFLAGS or settings in $ZOOCFG" >&2
stop_seconds=30

# Determines the data directory, the PID file, and the output file of a background server. Fails with an error
# message if the configuration does not specify a data directory.
find_files() {
  if [ -z "${ZOO_LOG_DIR:-}" ] && [ -d "$ZOOBINDIR/../conf" ]; then ZOO_LOG_DIR=$ZOOBINDIR/../logs; fi
  read_config
  data=$(get_setting dataDir)
  if [ -z "$data" ] && { [ -z "${ZOO_LOG_DIR:-}" ] || [ -z "${ZOOPIDFILE:-}" ]; }; then
    "$ZABRA_PROGRAM" --check-config "$ZOOCFG" >&2
    return 1
  fi
  : "${ZOOPIDFILE:=$data/zookeeper_server.pid}" "${ZOO_LOG_DIR:=$data}"
  output=$ZOO_LOG_DIR/zookeeper-${USER:-$(id -un)}-server-$(uname -n).out
}

fail() {
  echo "$1"
  exit 1
}

# Exits if a data directory is missing and automatic creation is disabled.
check_data_dirs() {
  [ -n "${ZOO_DATADIR_AUTOCREATE_DISABLE:-}" ] || return 0
  read_config
  for key in dataDir dataLogDir; do
    directory=$(get_setting "$key")
    kind=data
    [ "$key" = dataDir ] || kind=txnlog
    if [ -n "$directory" ] && [ ! -d "$directory/version-2" ]; then
      fail "ZooKeeper $kind directory is missing at $directory: no version-2 subdirectory found; correct $key or mount its volume. For a new installation, run zkServer-initialize.sh. Do not run that script after replacing a member's disk, because the ensemble can lose acknowledged writes"
    fi
  done
}

# Applies the container image's defaults if a pod's command has replaced the entry point. If they cannot be
# determined, the server starts with its own, stricter defaults.
apply_image_defaults() {
  [ -n "${ZABRA_IMAGE_VARIANT:-}" ] && [ -z "${ZABRA_IMAGE_DEFAULTS+set}" ] || return 0
  ZABRA_IMAGE_DEFAULTS=$(NODE_OPTIONS='' node "$package/container.js" --defaults "$ZOOBINDIR" "$ZOOCFG")
  export ZABRA_IMAGE_DEFAULTS
}

# Fails if a script that may set security options is unreadable or has a syntax error, after which the shell
# continues. The server checks java.env and zookeeper-env.sh.
check_scripts() {
  for file in "${ZABRA_ZKENV:-$ZOOBINDIR/zkEnv.sh}" "$ZOOCFGDIR/environment"; do
    [ -e "$file" ] || [ -L "$file" ] || continue
    "$([ -n "${BASH_VERSION:-}" ] && echo bash || echo sh)" -n "$file" && continue
    echo "$0: the options in $file would be lost; correct the file, and let the user $(id -un) read it" >&2
    return 2
  done
}

start() {
  check_scripts || fail 'Starting zookeeper ... FAILED TO START'
  apply_image_defaults
  check_data_dirs
  printf 'Starting zookeeper ... '
  find_files || fail 'FAILED TO START'
  if [ -f "$ZOOPIDFILE" ] && pid=$(cat "$ZOOPIDFILE") && is_server "$pid"; then
    fail "already running as process $pid."
  fi
  mkdir -p "$(dirname "$ZOOPIDFILE")" "$ZOO_LOG_DIR" || fail 'FAILED TO START'
  # Keep the previous server's output, which often explains why it exited.
  [ ! -s "$output" ] || mv -f "$output" "$output.1"
  (umask o= && : >>"$output")
  # Validate first: on a slow machine, the server may not reject an invalid configuration within the 1 s wait.
  "$ZABRA_PROGRAM" "$ZOOCFG" --check-config >"$output" 2>&1 </dev/null || fail_to_start
  # Run the server in its own session so that it does not receive a Ctrl-C meant for other processes.
  "$(command -v setsid || echo nohup)" "$ZABRA_PROGRAM" "$ZOOCFG" >"$output" 2>&1 </dev/null &
  pid=$!
  if ! printf %s "$pid" >"$ZOOPIDFILE"; then
    kill "$pid"
    fail 'FAILED TO WRITE PID'
  fi
  sleep 1
  if kill -0 "$pid" 2>/dev/null; then
    echo STARTED
    return
  fi
  rm -f "$ZOOPIDFILE"
  fail_to_start
}

fail_to_start() {
  echo "Last lines of $output:" >&2
  tail -n 3 "$output" >&2
  fail 'FAILED TO START'
}

# As in ZooKeeper, this succeeds even if no server is running.
stop() {
  printf 'Stopping zookeeper ... '
  if ! find_files || [ ! -f "$ZOOPIDFILE" ]; then
    echo "no zookeeper to stop (could not find file ${ZOOPIDFILE:-/zookeeper_server.pid})"
    return
  fi
  pid=$(cat "$ZOOPIDFILE")
  if is_server "$pid"; then
    kill "$pid" || fail "cannot stop process $pid"
    # The server completes and syncs in-flight requests before it exits.
    while is_running "$pid"; do
      [ "$stop_seconds" -gt 0 ] || fail "process $pid is still stopping"
      stop_seconds=$((stop_seconds - 1))
      sleep 1
    done
  fi
  rm -f "$ZOOPIDFILE"
  echo STOPPED
}

# DIFFERS: ZooKeeper stops a running server even if the new configuration is invalid.
restart() {
  if ! errors=$(check_scripts 2>&1 && "$ZABRA_PROGRAM" "$ZOOCFG" --check-config 2>&1 </dev/null); then
    printf '%s\n' "$errors" "$0: the configuration is invalid, so no server was stopped" >&2
    fail 'Starting zookeeper ... FAILED TO START'
  fi
  stop
  start
}

status() {
  read_config
  port=$(get_setting clientPort) address=$(get_setting clientPortAddress) is_secure=false
  if [ -z "$port" ]; then
    port=$(get_setting secureClientPort) address=$(get_setting secureClientPortAddress) is_secure=true
  fi
  case $address in '' | 0.0.0.0) address=localhost ;; esac
  if [ -z "$port" ]; then
    echo 'Unable to find either secure or unsecure client port in any configs. Terminating.'
  else
    echo "Client port found: $port. Client address: $address. Client SSL: $is_secure."
  fi
  "$ZABRA_PROGRAM" status "$ZOOCFG" && return
  # Watchdogs start the server when they see this message.
  [ -z "$port" ] || echo 'Error contacting service. It is probably not running.'
  exit 1
}

echo "Using config: $ZOOCFG" >&2
case $subcommand in
  start) start ;;
  start-foreground)
    check_scripts || exit
    apply_image_defaults
    check_data_dirs
    [ -n "${ZOO_NOEXEC:-}" ] || exec "$ZABRA_PROGRAM" "$ZOOCFG"
    "$ZABRA_PROGRAM" "$ZOOCFG"
    ;;
  stop) stop ;;
  restart) restart ;;
  status) status ;;
  version)
    # Tools parse the version from the second line.
    "$ZABRA_PROGRAM" version | sed 's/^zabra .*(as \(Apache ZooKeeper\) \([0-9.]*\).*/&\
\1, version \2/'
    ;;
  print-cmd)
    find_files || exit 1
    echo "\"$ZABRA_PROGRAM\" \"$ZOOCFG\" > \"$output\" 2>&1 < /dev/null"
    ;;
  *)
    # As in ZooKeeper, a usage error exits with code 0.
    echo "usage: $0 [--config <conf-dir>] {start|start-foreground|stop|restart|status|version|print-cmd} [zoo.cfg]" >&2
    ;;
esac
