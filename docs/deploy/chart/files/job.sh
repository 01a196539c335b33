# The jobs "backup" and "restore", by $0.
set -eu
password=$(cat /super/password)
printf 'digest:super:%s\n' "$password" >/conf/login
set -- --auth-file /conf/login
web=http port=2181
if [ -d /tls ]; then
  set -- "$@" --tls --ca /tls/ca.crt --cert /tls/tls.crt --key /tls/tls.key
  web=https port=2281
fi
if [ "$0" = backup ]; then
  exec zabra backup "/backups/$SERVICE" --from "$web://$HOST:8080" --gzip --keep "$KEEP" "$@"
fi
if [ -z "${BACKUP:-}" ]; then
  echo "nothing is restored: set BACKUP to one of these, and ZNODE if only a part is to come back"
  cd /backups && exec ls -d -- */*/
fi
if [ -n "${HAS_LOGINS:-}" ]; then
  # Servers may turn away clients without SASL. start.sh gives them this user.
  printf 'Client { %s required username="zabra-restore" password="%s"; };\n' \
    org.apache.zookeeper.server.auth.DigestLoginModule "$(sha256sum </super/password | cut -c-64)" >/conf/jaas.conf
  set -- "$@" -Djava.security.auth.login.config=/conf/jaas.conf
fi
exec zabra restore "/backups/$BACKUP" --path "${ZNODE:-/}" --server "$HOST:$port" --yes "$@"
