// Multi transactions: atomicity and per-operation results.
#include "scenario.hpp"

namespace {
Registration read("multi.read", "the C client 3.8.2 does not support read-only multi");

// Holds the operations of a transaction and owns the strings that they point to.
class Transaction {
public:
  Transaction &create(const std::string &path, const std::string &data = "", int mode = 0, const ACL_vector *acl = &ZOO_OPEN_ACL_UNSAFE) {
    buffers.emplace_back(200, 0);
    return add([&](zoo_op_t &op, const char *p, const std::string &d) { zoo_create_op_init(&op, p, d.data(), d.size(), acl, mode, &buffers.back()[0], 200); }, path, data);
  }
  Transaction &erase(const std::string &path, int version = -1) {
    return add([&](zoo_op_t &op, const char *p, const std::string &) { zoo_delete_op_init(&op, p, version); }, path, "");
  }
  Transaction &set(const std::string &path, const std::string &data, int version = -1) {
    stats.emplace_back();
    return add([&](zoo_op_t &op, const char *p, const std::string &d) { zoo_set_op_init(&op, p, d.data(), d.size(), version, &stats.back()); }, path, data);
  }
  Transaction &checkVersion(const std::string &path, int version) {
    return add([&](zoo_op_t &op, const char *p, const std::string &) { zoo_check_op_init(&op, p, version); }, path, "");
  }
  int commit(Client &client) {
    results.assign(operations.size(), {});
    return zoo_multi(client.handle, operations.size(), operations.data(), results.data());
  }
  std::vector<int> errors() const {
    std::vector<int> txn;
    for (const zoo_op_result_t &result : results) txn.push_back(result.err);
    return txn;
  }
  std::deque<std::string> buffers;
  std::deque<Stat> stats;

private:
  template <class Fill> Transaction &add(Fill fill, const std::string &path, const std::string &data) {
    strings.push_back(path);
    const char *storedPath = strings.back().c_str();
    strings.push_back(data);
    operations.emplace_back();
    fill(operations.back(), storedPath, strings.back());
    return *this;
  }
  std::deque<std::string> strings;
  std::vector<zoo_op_t> operations;
  std::vector<zoo_op_result_t> results;
};

Registration success("multi.success", ServerKind::shared, [](Context &t) {
  Client &client = t.connectWithRoot(), &other = t.connect();
  const std::string path = t.root + "/node";
  Transaction txn;
  txn.create(path, "one").checkVersion(path, 0).set(path, "two", 0).checkVersion(path, 1).create(path + "/e-", "", ZOO_EPHEMERAL_SEQUENTIAL);
  txn.create(path + "/s-", "", ZOO_PERSISTENT_SEQUENTIAL).erase(path + "/s-0000000001");
  checkEqual(txn.commit(client), ZOK, "commit");
  checkEqual(txn.errors(), std::vector<int>(7, ZOK), "results");
  checkEqual(std::string(txn.buffers[1].c_str()), path + "/e-0000000000", "sequential znode path");
  checkEqual(client.get(path).value, "two", "data");
  const Stat child = client.exists(path + "/e-0000000000").stat;
  check(child.czxid == txn.stats[0].mzxid && child.ephemeralOwner == client.id(), "operations should share one zxid and the session should own the ephemeral");
  EventQueue &events = t.newEventQueue();
  other.get(path, &events);
  other.children(path, &events);
  Transaction cleanup;
  checkEqual(cleanup.erase(path + "/e-0000000000").erase(path).commit(client), ZOK, "deletions");
  checkEqual(std::vector<int>{events.next("event").type, events.next("event").type}, std::vector<int>{ZOO_CHILD_EVENT, ZOO_DELETED_EVENT}, "event order");
});

// Runs an operation between two writes in a transaction, and asserts that it fails with `error`.
void checkFails(Client &client, const std::string &root, int error, const std::function<void(Transaction &)> &addOperations, int failedIndex = 0) {
  const auto before = statFields(client.exists(root).stat);
  Transaction codes;
  codes.create(root + "/never", "", ZOO_EPHEMERAL);
  addOperations(codes);
  codes.set(root, "never");
  const std::string message = zerror(error);
  checkEqual(codes.commit(client), error, "commit, " + message);
  std::vector<int> expected(codes.errors().size(), ZRUNTIMEINCONSISTENCY);
  for (int n = 0; n <= failedIndex; n++) expected[n] = ZOK;
  expected[failedIndex + 1] = error;
  checkEqual(codes.errors(), expected, "results, " + message);
  checkEqual(statFields(client.exists(root).stat), before, "root stat after " + message);
  checkEqual(client.exists(root + "/never").rc, ZNONODE, "rolled-back create after " + message);
}

Registration failures("multi.failures", ServerKind::shared, [](Context &t) {
  // The library delays zoo_add_auth packets until the next ping.
  Options shortTimeout;
  shortTimeout.timeoutMs = 3000;
  Client &client = t.connectWithRoot(), &owner = t.connect(shortTimeout);
  const std::string restricted = t.root + "/private", nonEmpty = t.root + "/full", ephemeral = t.root + "/ephemeral", missing = t.root + "/missing";
  owner.addAuth("digest", "ann:secret");
  checkEqual(owner.create(restricted, "", 0, &ZOO_CREATOR_ALL_ACL).rc, ZOK, "create as another user");
  client.create(nonEmpty);
  client.create(nonEmpty + "/child");
  client.create(ephemeral, "", ZOO_EPHEMERAL);
  auto expectFailure = [&](int error, const std::function<void(Transaction &)> &add, int failedIndex = 0) { checkFails(client, t.root, error, add, failedIndex); };
  expectFailure(ZNONODE, [&](Transaction &tx) { tx.erase(missing); });
  expectFailure(ZNONODE, [&](Transaction &tx) { tx.set(missing, ""); });
  expectFailure(ZNONODE, [&](Transaction &tx) { tx.checkVersion(missing, 0); });
  expectFailure(ZNONODE, [&](Transaction &tx) { tx.create(missing + "/child"); });
  expectFailure(ZBADVERSION, [&](Transaction &tx) { tx.checkVersion(nonEmpty, 7); });
  expectFailure(ZBADVERSION, [&](Transaction &tx) { tx.set(nonEmpty, "", 7); });
  expectFailure(ZBADVERSION, [&](Transaction &tx) { tx.erase(nonEmpty + "/child", 7); });
  expectFailure(ZNODEEXISTS, [&](Transaction &tx) { tx.create(nonEmpty); });
  expectFailure(ZNODEEXISTS, [&](Transaction &tx) { tx.create(missing).create(missing); }, 1);
  expectFailure(ZNOTEMPTY, [&](Transaction &tx) { tx.erase(nonEmpty); });
  expectFailure(ZNOTEMPTY, [&](Transaction &tx) { tx.set(nonEmpty, "").checkVersion(nonEmpty, 1).erase(nonEmpty); }, 2);
  expectFailure(ZNOCHILDRENFOREPHEMERALS, [&](Transaction &tx) { tx.create(ephemeral + "/child"); });
  expectFailure(ZNOAUTH, [&](Transaction &tx) { tx.set(restricted, ""); });
  expectFailure(ZNOAUTH, [&](Transaction &tx) { tx.checkVersion(nonEmpty, 0).create(restricted + "/child"); }, 1);
  expectFailure(ZNOAUTH, [&](Transaction &tx) { tx.checkVersion(restricted, 0).erase(missing); });
  const Acl invalidAcl({{ZOO_PERM_ALL, "nonsense", "x"}});
  expectFailure(ZINVALIDACL, [&](Transaction &tx) { tx.create(missing, "", 0, invalidAcl.get()); });
  // Invalid paths are not tested: the library rejects them locally and then frees memory that it did not
  // allocate.
  checkEqual(client.get(nonEmpty).stat.version, 0, "version after failed transactions");
  checkEqual(client.exists(nonEmpty + "/child").rc, ZOK, "child should survive failed transactions");
  checkEqual(client.create(nonEmpty + "/s-", "", ZOO_PERSISTENT_SEQUENTIAL).value, nonEmpty + "/s-0000000001", "next sequence number");
});
} // namespace
