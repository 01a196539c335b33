/*
 * Authenticates with the ZooKeeper C client and prints the identity that the server assigned.
 * Usage: login <host:port> <znode to create>
 */
#include <stdio.h>
#include <sasl/sasl.h>
#include <zookeeper/zookeeper.h>

static void ignore(zhandle_t *client, int type, int state, const char *path, void *context) {
  (void)client, (void)type, (void)state, (void)path, (void)context;
}

int main(int count, char **words) {
  zoo_sasl_params_t login = {.service = "zookeeper", .host = "localhost", .mechlist = "GSSAPI"};
  struct ACL_vector acls;
  struct Stat stat;
  char path[100];
  zhandle_t *client;
  int error;
  if (count != 3) return 2;
  sasl_client_init(NULL);
  zoo_set_debug_level(ZOO_LOG_LEVEL_ERROR);
  login.callbacks = zoo_sasl_make_basic_callbacks(NULL, NULL, NULL);
  client = zookeeper_init_sasl(words[1], ignore, 10000, NULL, NULL, 0, NULL, &login);
  error = zoo_create(client, words[2], "", 0, &ZOO_CREATOR_ALL_ACL, 0, path, sizeof path);
  if (error == ZOK) error = zoo_get_acl(client, words[2], &acls, &stat);
  if (error == ZOK) printf("%s:%s\n", acls.data[0].id.scheme, acls.data[0].id.id);
  else printf("%s\n", zerror(error));
  zookeeper_close(client);
  return error == ZOK ? 0 : 1;
}
