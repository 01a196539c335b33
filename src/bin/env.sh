# shellcheck shell=sh
# Sourced by the other scripts in this directory. Locates the zabra executable, the configuration, and the
# directories, using the same files and variables as ZooKeeper's scripts. ZOOBINDIR is the directory from
# which the calling script was invoked, which may contain only a symlink. `package` is the script's real
# directory.

# ZooKeeper's scripts run in bash, so java.env may use bash syntax.
if [ -z "${BASH_VERSION:-}" ] && command -v bash >/dev/null; then exec bash "$0" "$@"; fi

config_dir_arg=''
if [ $# -gt 1 ] && [ "$1" = --config ]; then
  config_dir_arg=$2 ZOOCFGDIR=$2
  shift 2
fi
# The container image sets /conf, but its entry point can have written zoo.cfg elsewhere. The entry point cannot
# export that directory to probes or to `docker exec`. Without the entry point, the file can be in the
# installation directory of another image, whose bin is a link.
if [ -z "$config_dir_arg" ] && [ "${ZOOCFGDIR:-}" = /conf ] && [ ! -f "/conf/${ZOOCFG:-zoo.cfg}" ]; then
  for directory in "${ZOOBINDIR%/*}/conf" /opt/bitnami/zookeeper/conf "${ZOO_CONF_DIR:-/conf}"; do
    [ ! -f "$directory/${ZOOCFG:-zoo.cfg}" ] || ZOOCFGDIR=$directory
  done
fi
explicit_config_dir=${ZOOCFGDIR:-}
if [ -z "$explicit_config_dir" ]; then
  for ZOOCFGDIR in "$ZOOBINDIR/../conf" "$ZOOBINDIR/../etc/zookeeper" /etc/zookeeper; do
    [ ! -d "$ZOOCFGDIR" ] || break
  done
  # Debian and Ubuntu have one directory per configuration and a symlink to the active one.
  if [ ! -f "$ZOOCFGDIR/${ZOOCFG:-zoo.cfg}" ] && [ -d "$ZOOCFGDIR/conf" ]; then ZOOCFGDIR=$ZOOCFGDIR/conf; fi
fi

# Sources ZooKeeper's zkEnv.sh, where operators often add options. It sources zookeeper-env.sh and java.env.
run_zkenv() {
  old_config=${ZOOCFG:-} old_log_dir=${ZOO_LOG_DIR:-} old_heap=${ZK_SERVER_HEAP:-}
  # zkEnv.sh exits if it cannot find Java, which is not needed here.
  # shellcheck disable=SC2317,SC2329
  java() { :; }
  # zkEnv.sh may have been edited to use a different default directory.
  if [ -z "$explicit_config_dir" ] && [ "$ZOOCFGDIR" = "$ZOOBINDIR/../conf" ] &&
    grep -q '^[^#]*ZOOCFGDIR=' "$ZABRA_ZKENV"; then
    ZOOCFGDIR=''
  fi
  # shellcheck disable=SC1090
  . "$ZABRA_ZKENV" >/dev/null
  unset -f java
  : "${ZOOCFGDIR:=$ZOOBINDIR/../conf}"
  [ -z "$config_dir_arg" ] || ZOOCFGDIR=$config_dir_arg
  # zkEnv.sh prepends the directory to ZOOCFG even if it is already a path.
  case $old_config in */*) ZOOCFG=$old_config ;; esac
  # Ignore the defaults from zkEnv.sh, because the operator did not choose them.
  [ "${ZOO_LOG_DIR:-}" != . ] || ZOO_LOG_DIR=$old_log_dir
  [ "${ZOO_LOG_DIR:-}" != "$ZOOBINDIR/../logs" ] || ZOO_LOG_DIR=$old_log_dir
  if [ -z "$old_heap" ] && [ "${ZK_SERVER_HEAP:-}" = 1000 ] &&
    ! grep -qs '^[^#]*ZK_SERVER_HEAP=' "$ZOOCFGDIR/zookeeper-env.sh" "$ZOOCFGDIR/java.env"; then
    unset ZK_SERVER_HEAP
    case ${SERVER_JVMFLAGS:-} in
      *'-Xmx1000m '*) SERVER_JVMFLAGS=${SERVER_JVMFLAGS%%-Xmx1000m *}${SERVER_JVMFLAGS#*-Xmx1000m } ;;
    esac
  fi
}

# Export every variable that these files set, so that the server sees it.
set -a
# The server scans the scripts in this directory for options that would be lost.
export ZABRA_SCRIPT_DIR="$ZOOBINDIR"
# The server verifies that the files have not overwritten a security option.
export ZABRA_INHERITED_FLAGS="${SERVER_JVMFLAGS:-} ${JVMFLAGS:-}"
# The server verifies the files without the variables that they set, such as an include guard.
export ZABRA_INHERITED_NAMES="${ZABRA_INHERITED_NAMES:-$(command -p env | command -p cut -d= -f1)}"
# ZooKeeper's scripts define these variables for the files.
# shellcheck disable=SC2034
ZOOBIN=$ZOOBINDIR ZOOKEEPER_PREFIX=$ZOOBINDIR/..
# ZooKeeper's restart runs the script again with `start`, so the files must see that command.
first_arg=${1:-}
[ "$first_arg" != restart ] || { shift && set -- start "$@"; }
ZABRA_ZKENV=''
# Skip Debian's zkEnv.sh, which only sources the `environment` file handled below.
for file in "$ZOOBINDIR/zkEnv.sh" "$ZOOBINDIR/../libexec/zkEnv.sh"; do
  if [ -f "$file" ] && ! grep -qs '^[^#]*conf/environment' "$file"; then ZABRA_ZKENV=$file; fi
done
[ -z "$ZABRA_ZKENV" ] || run_zkenv "$@"
# On Debian and Ubuntu, zkEnv.sh sources this file, which selects the active configuration.
if [ -z "$config_dir_arg" ] && [ -f "$ZOOCFGDIR/environment" ]; then
  # shellcheck disable=SC1091
  . "$ZOOCFGDIR/environment"
  # This variable only applies to a JVM, and the server would warn about it.
  unset JMXLOCALONLY
fi
for file in zookeeper-env.sh java.env; do
  if [ -n "$ZABRA_ZKENV" ] && grep -q "^[^#]*/$file" "$ZABRA_ZKENV"; then continue; fi
  # shellcheck disable=SC1090
  [ ! -f "$ZOOCFGDIR/$file" ] || . "$ZOOCFGDIR/$file"
done
[ "$first_arg" != restart ] || { shift && set -- restart "$@"; }
# Restore the container image's options if java.env overwrote this variable.
case ${SERVER_JVMFLAGS:-} in
  "${ZABRA_IMAGE_FLAGS:-}"*) ;;
  *) SERVER_JVMFLAGS="$ZABRA_IMAGE_FLAGS $SERVER_JVMFLAGS" ;;
esac
# The files may have turned off `set -a`.
export SERVER_JVMFLAGS JVMFLAGS
# The server verifies that the files in this directory ran without errors, but does not apply them again.
export ZABRA_ENV_FILES="$ZOOCFGDIR"
set +a

case ${ZOOCFG:=zoo.cfg} in
  */*) ;;
  *) ZOOCFG=$ZOOCFGDIR/$ZOOCFG ;;
esac

# cron and service managers set a minimal PATH, so add the bin directory of npm's global prefix, where Node is
# installed. The calling script sets `package`.
# shellcheck disable=SC2154
PATH=$PATH:/usr/local/bin:$package/../../../../../bin
export PATH
if [ -z "${ZABRA_PROGRAM:-}" ]; then
  for ZABRA_PROGRAM in "$package/zabra.js" "$package/../../dist/bin/zabra.js" zabra; do
    [ ! -f "$ZABRA_PROGRAM" ] || break
  done
fi
if ! command -v "$ZABRA_PROGRAM" >/dev/null; then
  echo "$0: $ZABRA_PROGRAM: command not found; install zabra, or set ZABRA_PROGRAM to its path" >&2
  exit 1
fi

# Loads the configuration as the server does at startup, for use by get_setting.
read_config() {
  settings=$("$ZABRA_PROGRAM" --print-config "$ZOOCFG" 2>/dev/null)
}

# Prints the value of a setting. If zabra rejects the file, falls back to the literal value in the file.
get_setting() {
  found=$(printf '%s\n' "$settings" | sed -n "s/^$1=\(.*\)  # .*/\1/p")
  if [ -z "$found" ] && [ -f "$ZOOCFG" ]; then
    found=$(sed -n "s/^[[:space:]]*$1[[:space:]]*=[[:space:]]*//p" "$ZOOCFG" | tail -n 1)
  fi
  printf '%s\n' "$found"
}
