// Znodes: data, names, counters, and limits.
#include "scenario.hpp"
#include <algorithm>
#include <ctime>
#include <set>

namespace {
// The default jute.maxbuffer, which is the largest frame that the server accepts.
constexpr size_t frameBytesMax = 0xfffff;

Registration crud("znodes.crud", ServerKind::shared, [](Context &t) {
  Client &client = t.connectWithRoot();
  const std::string path = t.root + "/näme €";
  checkEqual(client.exists(path).rc, ZNONODE, "exists before create");
  checkEqual(client.create(path, "one").value, path, "create");
  checkEqual(client.create(path).rc, ZNODEEXISTS, "duplicate create");
  checkEqual(client.get(path).value, "one", "get");
  checkEqual(client.set(path, "two").stat.version, 1, "set");
  checkEqual(client.set(path, "", 1).stat.version, 2, "set with a version");
  checkEqual(client.set(path, "x", 1).rc, ZBADVERSION, "set with a stale version");
  checkEqual(client.get(path).value, "", "empty data");
  char buffer[10];
  int length = sizeof buffer;
  checkEqual(zoo_create(client.handle, (path + "/null").c_str(), nullptr, -1, &ZOO_OPEN_ACL_UNSAFE, 0, nullptr, 0), ZOK, "null data");
  checkEqual(zoo_get(client.handle, (path + "/null").c_str(), 0, buffer, &length, nullptr), ZOK, "get null data");
  checkEqual(length, -1, "length of null data");
  checkEqual(client.children(path).names, std::vector<std::string>{"null"}, "children");
  checkEqual(client.erase(path), ZNOTEMPTY, "delete with a child");
  checkEqual(client.erase(path + "/null", 3), ZBADVERSION, "delete with a wrong version");
  checkEqual(client.erase(path + "/null", 0), ZOK, "delete with a version");
  checkEqual(client.erase(path), ZOK, "delete");
  std::vector<AclEntry> entries;
  checkEqual(std::vector<int>{client.get(path).rc, client.children(path).rc, client.erase(path), client.set(path, "").rc,
                         client.getAcl(path, entries), client.create(path + "/x").rc},
        std::vector<int>(6, ZNONODE), "operations on a missing znode");
});

Registration createModes("znodes.create-modes", ServerKind::shared, [](Context &t) {
  Client &client = t.connectWithRoot();
  for (const int mode : {ZOO_PERSISTENT, ZOO_EPHEMERAL, ZOO_PERSISTENT_SEQUENTIAL, ZOO_EPHEMERAL_SEQUENTIAL}) {
    const bool ephemeral = mode == ZOO_EPHEMERAL || mode == ZOO_EPHEMERAL_SEQUENTIAL;
    const bool sequential = mode == ZOO_PERSISTENT_SEQUENTIAL || mode == ZOO_EPHEMERAL_SEQUENTIAL;
    const std::string message = "mode " + toString(mode), path = t.root + "/m" + toString(mode) + "-";
    const Result created = client.create(path, "x", mode);
    checkEqual(created.rc, ZOK, message);
    checkEqual(created.value.substr(0, path.size()), path, message + ": path");
    checkEqual(created.value.size() - path.size(), sequential ? 10u : 0u, message + ": suffix length");
    const Stat stat = client.exists(created.value).stat;
    checkEqual(statFields(created.stat), statFields(stat), message + ": returned stat");
    checkEqual(stat.ephemeralOwner, ephemeral ? client.id() : 0, message + ": owner");
    checkEqual(client.create(created.value + "/child").rc, ephemeral ? ZNOCHILDRENFOREPHEMERALS : ZOK, message + ": create child");
  }
  checkEqual(client.create(t.root + "/x", "", 99).rc, ZBADARGUMENTS, "create with an invalid mode");
});

Registration ttlContainer("znodes.ttl-container", ServerKind::shared, [](Context &t) {
  Client &client = t.connectWithRoot(), &other = t.connect();
  EventQueue &deletions = t.newEventQueue();
  const std::string ttlPath = t.root + "/ttl", container = t.root + "/container";
  checkEqual(client.create(ttlPath, "", ZOO_PERSISTENT_WITH_TTL, &ZOO_OPEN_ACL_UNSAFE, 600).rc, ZOK, "create TTL znode");
  checkEqual(client.create(ttlPath + "-", "", ZOO_PERSISTENT_SEQUENTIAL_WITH_TTL, &ZOO_OPEN_ACL_UNSAFE, 60000).value, ttlPath + "-0000000001", "sequential znode path");
  checkEqual(client.create(t.root + "/bad", "", ZOO_PERSISTENT_WITH_TTL, &ZOO_OPEN_ACL_UNSAFE, 0).rc, ZBADARGUMENTS, "create with a TTL of 0");
  checkEqual(client.create(container, "", ZOO_CONTAINER).rc, ZOK, "create container");
  checkEqual(client.exists(ttlPath).stat.ephemeralOwner, 0, "ephemeralOwner of a TTL znode");
  other.exists(ttlPath, &deletions);
  checkEqual(deletions.next("TTL znode expiry"), Event{ZOO_DELETED_EVENT, 0, ttlPath}, "deletion event");
  checkEqual(client.exists(container).rc, ZOK, "container that never had a child should exist");
  checkEqual(client.create(container + "/child").rc, ZOK, "create child");
  other.exists(container, &deletions);
  checkEqual(client.erase(container + "/child"), ZOK, "event after delete");
  checkEqual(deletions.next("container deletion"), Event{ZOO_DELETED_EVENT, 0, container}, "deletion event");
  checkEqual(client.children(t.root).names, std::vector<std::string>{"ttl-0000000001"}, "remaining children");
});

Registration ttlRefreshed("znodes.ttl-refreshed", ServerKind::shared, [](Context &t) {
  // A znode that keeps being written outlives an idle one, even though its TTL is shorter.
  Client &client = t.connectWithRoot();
  EventQueue &deletions = t.newEventQueue();
  const std::string updated = t.root + "/written", idle = t.root + "/left";
  client.create(updated, "", ZOO_PERSISTENT_WITH_TTL, &ZOO_OPEN_ACL_UNSAFE, 1300);
  client.create(idle, "", ZOO_PERSISTENT_WITH_TTL, &ZOO_OPEN_ACL_UNSAFE, 2000);
  client.exists(idle, &deletions);
  const auto deadline = std::chrono::steady_clock::now() + waitTimeout;
  while (deletions.size() == 0) {
    checkEqual(client.set(updated, "x").rc, ZOK, "event after set");
    check(std::chrono::steady_clock::now() < deadline, "idle TTL znode did not expire");
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
  client.exists(updated, &deletions);
  deletions.next("expiry of the idle znode");
  checkEqual(deletions.next("expiry of the refreshed znode"), Event{ZOO_DELETED_EVENT, 0, updated}, "deletion event");
});

Registration sequence("znodes.sequence", ServerKind::shared, [](Context &t) {
  Client &client = t.connectWithRoot();
  auto createSequential = [&](const std::string &prefix) { return client.create(t.root + "/" + prefix, "", ZOO_PERSISTENT_SEQUENTIAL).value; };
  checkEqual(createSequential("a-"), t.root + "/a-0000000000", "first sequence number");
  checkEqual(createSequential("b-"), t.root + "/b-0000000001", "prefixes share the parent's counter");
  client.erase(t.root + "/a-0000000000");
  checkEqual(createSequential("a-"), t.root + "/a-0000000002", "sequence number after delete");
  checkEqual(createSequential(""), t.root + "/0000000003", "sequence number without a prefix");
  checkEqual(client.create(t.root + "/all").rc, ZOK, "create parent");
  std::vector<std::future<void>> jobs;
  std::vector<std::vector<std::string>> pathsByClient(6);
  for (auto &paths : pathsByClient) {
    Client &worker = t.connect();
    jobs.push_back(t.spawn([&] {
      for (int n = 0; n < 50; n++) paths.push_back(worker.create(t.root + "/all/n-", "", ZOO_PERSISTENT_SEQUENTIAL).value);
    }));
  }
  joinAll(jobs);
  std::set<std::string> uniquePaths;
  for (auto &paths : pathsByClient) {
    check(std::is_sorted(paths.begin(), paths.end()), "sequence numbers should increase for each client");
    uniquePaths.insert(paths.begin(), paths.end());
  }
  checkEqual(uniquePaths.size(), 300u, "distinct sequence numbers");
  checkEqual(*uniquePaths.rbegin(), t.root + "/all/n-0000000299", "last sequence number");
});

Registration stat("znodes.stat", ServerKind::shared, [](Context &t) {
  Client &client = t.connectWithRoot();
  const std::string path = t.root + "/node";
  const Stat initial = client.create(path, "12345").stat;
  check(initial.czxid == initial.mzxid && initial.pzxid == initial.czxid, "zxids of a new node");
  checkEqual(std::vector<int>{initial.version, initial.cversion, initial.aversion, initial.dataLength, initial.numChildren}, std::vector<int>{0, 0, 0, 5, 0}, "counters of a new node");
  check(std::abs(initial.ctime / 1000 - time(nullptr)) < 60 && initial.ctime == initial.mtime, "timestamps of a new node");
  const Stat updated = client.set(path, "").stat;
  check(updated.mzxid > initial.mzxid && updated.czxid == initial.czxid && updated.pzxid == initial.pzxid, "zxids after set");
  checkEqual(std::vector<int>{updated.version, updated.dataLength}, std::vector<int>{1, 0}, "counters after set");
  const Stat child = client.create(path + "/child").stat, parent = client.exists(path).stat;
  check(parent.pzxid == child.czxid && parent.mzxid == updated.mzxid, "parent zxids after child create");
  checkEqual(std::vector<int>{parent.cversion, parent.numChildren, parent.version}, std::vector<int>{1, 1, 1}, "parent counters after child create");
  client.erase(path + "/child");
  const Stat after = client.exists(path).stat;
  check(after.pzxid > parent.pzxid && after.cversion == 2 && after.numChildren == 0, "parent stat after child delete");
  client.setAcl(path, &ZOO_OPEN_ACL_UNSAFE);
  checkEqual(client.exists(path).stat.aversion, 1, "aversion");
});

Registration badPaths("znodes.bad-paths", ServerKind::shared, [](Context &t) {
  Client &client = t.connectWithRoot();
  // The library rejects some invalid paths locally. The server must reject the rest.
  for (const char *path : {"", "relative", "//", "/a/", "/a//b", "/.", "/a/..", "/a/./b"})
    checkEqual(client.create(path).rc, ZBADARGUMENTS, std::string("create ") + path);
  for (const char *name : {"\x01", "a\x1f", "\x7f", "\xc2\x85", "\xef\xa3\xbf", "\xef\xbf\xb0"})
    checkEqual(client.create(t.root + "/" + name).rc, ZBADARGUMENTS, "create with an illegal character");
  for (const char *name : {" ", "a b", "...", ".a", "a.", "..a", "中文", "\xef\xbf\xaf"})
    checkEqual(client.create(t.root + "/" + name).rc, ZOK, std::string("create ") + name);
  checkEqual(client.create("/").rc, ZNODEEXISTS, "create /");
  checkEqual(client.erase("/"), ZBADARGUMENTS, "delete /");
  checkEqual(client.erase("/zookeeper"), ZBADARGUMENTS, "delete /zookeeper");
});

Registration bigData("znodes.big-data", ServerKind::shared, [](Context &t) {
  Client &client = t.connectWithRoot();
  const std::string path = t.root + "/big";
  client.create(path);
  // Besides path and data, a setData frame contains the xid, opcode, two lengths, and version.
  std::string data(frameBytesMax - 20 - path.size(), 0);
  for (size_t n = 0; n < data.size(); n++) data[n] = n * 31 + n / 256;
  checkEqual(client.set(path, data).rc, ZOK, "set with the maximum data size");
  check(client.get(path).value == data, "data should round-trip");
  const int64_t id = client.id();
  checkEqual(client.set(path, data + "x").rc, ZCONNECTIONLOSS, "set with one byte over the limit");
  client.waitForConnection();
  checkEqual(client.exists(path).stat.version, 1, "oversized write should not be applied");
  checkEqual(client.id(), id, "session ID after reconnect");
});

Registration manyChildren("znodes.many-children", ServerKind::shared, [](Context &t) {
  Client &client = t.connectWithRoot();
  const int count = 24000, batchSize = 1000;
  std::vector<std::string> names, paths;
  for (int n = 0; n < count; n++) {
    char name[80];
    snprintf(name, sizeof name, "a-name-that-makes-the-answer-longer-than-a-megabyte-%05d", n);
    names.push_back(name);
    paths.push_back(t.root + "/" + name);
  }
  auto runInBatches = [&](const std::function<void(zoo_op_t &, int)> &fill) {
    for (int offset = 0; offset < count; offset += batchSize) {
      std::vector<zoo_op_t> operations(batchSize);
      std::vector<zoo_op_result_t> results(batchSize);
      for (int n = 0; n < batchSize; n++) fill(operations[n], offset + n);
      checkEqual(zoo_multi(client.handle, batchSize, operations.data(), results.data()), ZOK, "multi with 1000 operations");
    }
  };
  runInBatches([&](zoo_op_t &op, int n) { zoo_create_op_init(&op, paths[n].c_str(), "", 0, &ZOO_OPEN_ACL_UNSAFE, 0, nullptr, 0); });
  const Result result = client.children(t.root);
  check(result.names == names, "children should match the created names: " + toString(result.names.size()));
  checkEqual(result.stat.numChildren, count, "child count");
  runInBatches([&](zoo_op_t &op, int n) { zoo_delete_op_init(&op, paths[n].c_str(), -1); });
  const Stat stat = client.exists(t.root).stat;
  checkEqual(std::vector<int>{stat.numChildren, stat.cversion}, std::vector<int>{0, 2 * count}, "stat after deleting all children");
});
} // namespace
