# shellcheck shell=sh
# Read by the scripts beside it: finds the program zabra, the configuration and the folders. Files and variables are
# those of Apache's scripts. ZOOBINDIR is the folder in which the calling script was found, which may hold only a link
# to it; package is the folder of the script itself.

# Apache's scripts run in bash, so java.env may be written for it.
if [ -z "${BASH_VERSION:-}" ] && command -v bash >/dev/null; then exec bash "$0" "$@"; fi

named=''
if [ $# -gt 1 ] && [ "$1" = --config ]; then
  named=$2 ZOOCFGDIR=$2
  shift 2
fi
given=${ZOOCFGDIR:-}
if [ -z "$given" ]; then
  for ZOOCFGDIR in "$ZOOBINDIR/../conf" "$ZOOBINDIR/../etc/zookeeper" /etc/zookeeper; do
    [ ! -d "$ZOOCFGDIR" ] || break
  done
  # Debian and Ubuntu have a folder for each configuration, and a link to the one in use.
  if [ ! -f "$ZOOCFGDIR/${ZOOCFG:-zoo.cfg}" ] && [ -d "$ZOOCFGDIR/conf" ]; then ZOOCFGDIR=$ZOOCFGDIR/conf; fi
fi

# Runs Apache's zkEnv.sh, into which operators write options. It runs zookeeper-env.sh and java.env itself.
run_zkenv() {
  old_config=${ZOOCFG:-} old_log_dir=${ZOO_LOG_DIR:-} old_heap=${ZK_SERVER_HEAP:-}
  # The script exits if it finds no Java, which is not needed here.
  # shellcheck disable=SC2317,SC2329
  java() { :; }
  # The script may have been edited to use another default directory.
  if [ -z "$given" ] && [ "$ZOOCFGDIR" = "$ZOOBINDIR/../conf" ] && grep -q '^[^#]*ZOOCFGDIR=' "$ZABRA_ZKENV"; then
    ZOOCFGDIR=''
  fi
  # shellcheck disable=SC1090
  . "$ZABRA_ZKENV" >/dev/null
  unset -f java
  : "${ZOOCFGDIR:=$ZOOBINDIR/../conf}"
  [ -z "$named" ] || ZOOCFGDIR=$named
  # The script puts the directory before any name, even before a path.
  case $old_config in */*) ZOOCFG=$old_config ;; esac
  # Its defaults are not the operator's choices, so they do not apply.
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

# Each variable that these files set is for the server, too.
set -a
# The server checks the scripts there for options that it would lose.
export ZABRA_SCRIPT_DIR="$ZOOBINDIR"
ZABRA_ZKENV=''
# Debian's zkEnv.sh only leads to the file environment, see below.
for file in "$ZOOBINDIR/zkEnv.sh" "$ZOOBINDIR/../libexec/zkEnv.sh"; do
  if [ -f "$file" ] && ! grep -qs '^[^#]*conf/environment' "$file"; then ZABRA_ZKENV=$file; fi
done
[ -z "$ZABRA_ZKENV" ] || run_zkenv
# Debian's and Ubuntu's file, to which their zkEnv.sh leads. It names the configuration in use.
if [ -z "$named" ] && [ -f "$ZOOCFGDIR/environment" ]; then
  # shellcheck disable=SC1091
  . "$ZOOCFGDIR/environment"
  # It is for a JVM, and the server would warn of it.
  unset JMXLOCALONLY
fi
for file in zookeeper-env.sh java.env; do
  if [ -n "$ZABRA_ZKENV" ] && grep -q "^[^#]*/$file" "$ZABRA_ZKENV"; then continue; fi
  # shellcheck disable=SC1090
  [ ! -f "$ZOOCFGDIR/$file" ] || . "$ZOOCFGDIR/$file"
done
# The image has options of its own in this variable, which java.env may have set as a whole.
case ${SERVER_JVMFLAGS:-} in
  "${ZABRA_IMAGE_FLAGS:-}"*) ;;
  *) SERVER_JVMFLAGS="$ZABRA_IMAGE_FLAGS $SERVER_JVMFLAGS" ;;
esac
# Without this, the server would read the two files by itself.
export ZABRA_ENV_FILES='done'
set +a

case ${ZOOCFG:=zoo.cfg} in
  */*) ;;
  *) ZOOCFG=$ZOOCFGDIR/$ZOOCFG ;;
esac

# cron and service managers set a short PATH. npm installs Node beside its folder of global packages.
# The calling script has set the folder.
# shellcheck disable=SC2154
PATH=$PATH:/usr/local/bin:$package/../../../../../bin
export PATH
if [ -z "${ZABRA_PROGRAM:-}" ]; then
  for ZABRA_PROGRAM in "$package/zabra.js" "$package/../../dist/bin/zabra.js" zabra; do
    [ ! -f "$ZABRA_PROGRAM" ] || break
  done
fi
if ! command -v "$ZABRA_PROGRAM" >/dev/null; then
  echo "$0: there is no program $ZABRA_PROGRAM; install zabra, or name it in ZABRA_PROGRAM" >&2
  exit 1
fi

# Reads the configuration as a start does, for value_of.
read_config() {
  settings=$("$ZABRA_PROGRAM" --print-config "$ZOOCFG" 2>/dev/null)
}

# Prints the value of a key. If the program refuses the file, the value counts as it is written.
value_of() {
  found=$(printf '%s\n' "$settings" | sed -n "s/^$1=\(.*\)  # .*/\1/p")
  if [ -z "$found" ] && [ -f "$ZOOCFG" ]; then
    found=$(sed -n "s/^[[:space:]]*$1[[:space:]]*=[[:space:]]*//p" "$ZOOCFG" | tail -n 1)
  fi
  printf '%s\n' "$found"
}
