/*
 * Authenticates with the ZooKeeper C client and prints the identity that the server assigned.
 * Usage: login <host:port> <znode to create>
 */
#include <stdio.h>
#include <sasl/sasl.h>
#include <zookeeper/zookeeper.h>

static void on_event(zhandle_t *client, int type, int state, const char *path, void *context) {
  (void)client, (void)type, (void)state, (void)path, (void)context;
}

int main(int argc, char **argv) {
  zoo_sasl_params_t sasl_params = {.service = "zookeeper", .host = "localhost", .mechlist = "GSSAPI"};
  struct ACL_vector acls;
  struct Stat stat;
  char path[100];
  zhandle_t *client;
  int rc;
  if (argc != 3) return 2;
  sasl_client_init(NULL);
  zoo_set_debug_level(ZOO_LOG_LEVEL_ERROR);
  sasl_params.callbacks = zoo_sasl_make_basic_callbacks(NULL, NULL, NULL);
  client = zookeeper_init_sasl(argv[1], on_event, 10000, NULL, NULL, 0, NULL, &sasl_params);
  rc = zoo_create(client, argv[2], "", 0, &ZOO_CREATOR_ALL_ACL, 0, path, sizeof path);
  if (rc == ZOK) rc = zoo_get_acl(client, argv[2], &acls, &stat);
  if (rc == ZOK) printf("%s:%s\n", acls.data[0].id.scheme, acls.data[0].id.id);
  else printf("%s\n", zerror(rc));
  zookeeper_close(client);
  return rc == ZOK ? 0 : 1;
}
