// Client library features: asynchronous calls, chroot, server lists, and contexts.
#include "scenario.hpp"

namespace {
// Records the name and return code of each completion, in execution order.
struct CompletionLog {
  std::mutex mutex;
  std::vector<std::string> lines;
  Latch done;
  void add(const std::string &name, int rc) {
    std::lock_guard<std::mutex> guard(mutex);
    lines.push_back(name + " " + std::to_string(rc));
  }
};

struct Call {
  CompletionLog *log;
  std::string name;
};

Call *newCall(CompletionLog &log, const std::string &name) { return new Call{&log, name}; }

void recordCompletion(int rc, const void *data) {
  const std::unique_ptr<const Call> call(static_cast<const Call *>(data));
  call->log->add(call->name, rc);
}

Registration asynchronous("client.async", ServerKind::shared, [](Context &t) {
  Client &client = t.connectWithRoot();
  const std::string node = t.root + "/node", missing = t.root + "/no";
  const char *path = node.c_str();
  zhandle_t *zh = client.handle;
  CompletionLog log;
  // Pipelined requests: responses arrive in request order, and reads see earlier writes.
  const auto onVoid = recordCompletion;
  const auto onString = [](int rc, const char *, const void *data) { recordCompletion(rc, data); };
  const auto onStringStat = [](int rc, const char *, const Stat *, const void *data) { recordCompletion(rc, data); };
  const auto onStat = [](int rc, const Stat *, const void *data) { recordCompletion(rc, data); };
  const auto onData = [](int rc, const char *value, int length, const Stat *, const void *data) {
    recordCompletion(rc == ZOK && std::string(value, length) != "1" ? ZRUNTIMEINCONSISTENCY : rc, data);
  };
  const auto onStrings = [](int rc, const String_vector *names, const void *data) { recordCompletion(rc == ZOK ? names->count : rc, data); };
  const auto onStringsStat = [](int rc, const String_vector *names, const Stat *stat, const void *data) {
    recordCompletion(rc == ZOK && names->count != stat->numChildren ? ZRUNTIMEINCONSISTENCY : rc, data);
  };
  const auto onAcl = [](int rc, ACL_vector *acl, Stat *, const void *data) { recordCompletion(rc == ZOK ? acl->count : rc, data); };
  zoo_acreate(zh, path, "0", 1, &ZOO_OPEN_ACL_UNSAFE, 0, onString, newCall(log, "create"));
  zoo_acreate2(zh, (node + "/c").c_str(), "", 0, &ZOO_OPEN_ACL_UNSAFE, 0, onStringStat, newCall(log, "create2"));
  zoo_aset(zh, path, "1", 1, -1, onStat, newCall(log, "set"));
  zoo_aget(zh, path, 0, onData, newCall(log, "get"));
  zoo_aexists(zh, missing.c_str(), 0, onStat, newCall(log, "exists"));
  zoo_aget_children(zh, path, 0, onStrings, newCall(log, "children"));
  zoo_aget_children2(zh, path, 0, onStringsStat, newCall(log, "children2"));
  zoo_aget_acl(zh, path, onAcl, newCall(log, "acl"));
  zoo_aset_acl(zh, path, -1, &ZOO_OPEN_ACL_UNSAFE, onVoid, newCall(log, "set acl"));
  zoo_aset(zh, path, "x", 1, 9, onStat, newCall(log, "set"));
  zoo_adelete(zh, path, -1, onVoid, newCall(log, "delete"));
  zoo_adelete(zh, (node + "/c").c_str(), -1, onVoid, newCall(log, "delete"));
  zoo_op_t operations[2];
  zoo_op_result_t results[2];
  zoo_check_op_init(&operations[0], path, 1);
  zoo_delete_op_init(&operations[1], path, -1);
  zoo_amulti(zh, 2, operations, results, onVoid, newCall(log, "multi"));
  zoo_aget(zh, path, 0, onData, newCall(log, "get"));
  zoo_async(zh, path, [](int, const char *, const void *data) { static_cast<CompletionLog *>(const_cast<void *>(data))->done.set(); }, &log);
  log.done.wait("last response");
  checkEqual(log.lines, std::vector<std::string>{"create 0", "create2 0", "set 0", "get 0", "exists -101", "children 1", "children2 0", "acl 1", "set acl 0",
                                           "set -103", "delete -111", "delete 0", "multi 0", "get -101"}, "responses");
});

Registration pipelined("client.pipelined", ServerKind::shared, [](Context &t) {
  Client &client = t.connectWithRoot();
  struct Progress {
    std::atomic<int> responses{0}, errors{0};
    Latch done;
  } progress;
  const int total = 5000;
  for (int n = 0; n < total; n++)
    zoo_acreate(client.handle, (t.root + "/n-").c_str(), "x", 1, &ZOO_OPEN_ACL_UNSAFE, ZOO_PERSISTENT_SEQUENTIAL, [](int rc, const char *path, const void *data) {
      Progress *progress = static_cast<Progress *>(const_cast<void *>(data));
      // Sequence numbers must arrive in order, which shows that each response matches its request.
      const int number = progress->responses++;
      if (rc != ZOK || std::stoi(std::string(path).substr(std::string(path).size() - 10)) != number) progress->errors++;
      if (number == total - 1) progress->done.set();
    }, &progress);
  progress.done.wait("last response");
  checkEqual(progress.errors.load(), 0, "failed or out-of-order responses");
  checkEqual(client.children(t.root).stat.numChildren, total, "nodes");
});

Registration chroot("client.chroot", ServerKind::shared, [](Context &t) {
  Client &outer = t.connectWithRoot(), &inner = t.connectTo(t.server->address() + t.root);
  EventQueue &events = t.newEventQueue();
  checkEqual(inner.create("/a", "x").value, "/a", "path inside the chroot");
  checkEqual(inner.create("/a/s-", "", ZOO_PERSISTENT_SEQUENTIAL).value, "/a/s-0000000000", "sequential znode path");
  checkEqual(outer.get(t.root + "/a").value, "x", "data read from outside the chroot");
  inner.get("/a", &events);
  inner.children("/", &events);
  outer.set(t.root + "/a", "y");
  checkEqual(events.next("event"), Event{ZOO_CHANGED_EVENT, 0, "/a"}, "event path");
  outer.create(t.root + "/b");
  checkEqual(events.next("event"), Event{ZOO_CHILD_EVENT, 0, "/"}, "event path for the chroot znode");
  checkEqual(inner.children("/").names, std::vector<std::string>{"a", "b"}, "children of the chroot");
});

Registration servers("client.servers", ServerKind::shared, [](Context &t) {
  // Unreachable addresses are skipped. A new server list takes effect at the next connection loss, and the
  // session is preserved.
  const std::string unreachable = "127.0.0.1:" + std::to_string(findFreePort());
  Relay &first = t.startRelay(t.server->port), &second = t.startRelay(t.server->port);
  Client &client = t.connectTo(unreachable + "," + first.address() + "," + unreachable);
  const int64_t id = client.id();
  auto isConnectedTo = [&](Relay &relay) { return zoo_get_current_server(client.handle) == relay.address() && zoo_state(client.handle) == ZOO_CONNECTED_STATE; };
  check(isConnectedTo(first), "client should connect to the reachable server");
  checkEqual(zoo_set_servers(client.handle, second.address().c_str()), ZOK, "zoo_set_servers");
  first.dropConnections();
  eventually([&] { return isConnectedTo(second); }, "connection to the new server");
  checkEqual(client.id(), id, "session ID");
  checkEqual(client.exists("/").rc, ZOK, "request on the new server");
});
} // namespace
