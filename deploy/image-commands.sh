#!/bin/sh
# Stands in for the scripts of the Confluent, Bitnami and wurstmeister images that Compose files use as commands and
# health checks. The Dockerfile installs a copy under each name.
set -eu
# A service can set its own PATH, because the original commands do not need this directory.
case :$PATH: in *:/zabra/bin:*) ;; *) PATH=$PATH:/zabra/bin ;; esac

# Runs the shell with the arguments of Kafka's zookeeper-shell: host:port [-zk-tls-config-file file] [command]
run_shell() {
  server=${1:?usage: zookeeper-shell host:port [-zk-tls-config-file file] [command]}
  shift
  if [ "${1:-}" = -zk-tls-config-file ]; then
    # Kafka spells these properties differently from ZooKeeper.
    properties=$(sed 's/ssl\.client\.enable/client.secure/; s/ssl\.keystore\./ssl.keyStore./; s/ssl\.truststore\./ssl.trustStore./
      s/ssl\.endpoint\.identification\.algorithm *= *$/ssl.hostnameVerification=false/' "$2")
    shift 2
    file=$(mktemp)
    trap 'rm -f "$file"' EXIT
    printf '%s\n' "$properties" >"$file"
    set -- -client-configuration "$file" "$@"
  fi
  export ZABRA_SHELL_PROGRAM=zookeeper-shell
  CLIENT_JVMFLAGS="${KAFKA_OPTS:-} ${CLIENT_JVMFLAGS:-}" zkCli.sh -server "$server" "$@"
}

case ${0##*/} in
  run | run.sh | start-zk.sh) exec /docker-entrypoint.sh zkServer.sh start-foreground ;;
  entrypoint.sh) exec /docker-entrypoint.sh "$@" ;;
  zookeeper-server-start)
    file=${1:?usage: zookeeper-server-start zookeeper.properties}
    [ -f "$file" ] || [ "$file" != /etc/kafka/zookeeper.properties ] || exec /etc/confluent/docker/run
    [ "$(id -u)" != 0 ] ||
      echo 'warning: the server runs as root; to keep the data writable for the Confluent image, give the data directories to user 1000 with chown -R, and add user: "1000"' >&2
    export ZABRA_IMAGE_OPTION_VARIABLES='KAFKA_HEAP_OPTS KAFKA_OPTS'
    # A pod's command replaces the entry point, which otherwise sets this variable.
    : "${ZABRA_IMAGE_DEFAULTS=$(NODE_OPTIONS='' node /zabra/bin/container.js --defaults "$0" "$file" || true)}"
    export ZABRA_IMAGE_DEFAULTS
    exec zabra "$file"
    ;;
  zookeeper-shell) run_shell "$@" ;;
  cub)
    if [ $# != 3 ] || [ "$1" != zk-ready ]; then
      echo 'usage: cub zk-ready host:port seconds (this image has no other cub commands)' >&2
      exit 2
    fi
    [ "${ZOOKEEPER_SASL_ENABLED:-}" != false ] || unset KAFKA_OPTS
    deadline=$(($(date +%s) + $3))
    until run_shell "$2" -timeout "${3}000" -waitforconnection quit </dev/null; do
      [ "$(date +%s)" -lt "$deadline" ] || exit 1
      sleep 1
    done
    ;;
  healthcheck.sh)
    # Search the directories in the same order as zkServer.sh.
    for directory in "${ZOOCFGDIR:-/conf}" "${ZOO_CONF_DIR:-/conf}" /opt/bitnami/zookeeper/conf; do
      [ ! -f "$directory/zoo.cfg" ] || break
    done
    exec zabra healthcheck --live "$directory/zoo.cfg"
    ;;
esac
