// Common use cases under contention: locks, configuration, leader election, and many clients.
#include "scenario.hpp"
#include <algorithm>
#include <atomic>

namespace {
// The ZooKeeper lock recipe: the lowest sequence number holds the lock, and each waiter watches its
// predecessor.
class Lock {
public:
  Lock(Context &t, Client &client, const std::string &path) : t(t), client(client), path(path) {}

  // Acquires the lock and returns the lock node's sequence number, which serves as a fencing token.
  int64_t acquire() {
    const std::string created = client.create(path + "/n-", "", ZOO_EPHEMERAL_SEQUENTIAL).value;
    nodeName = created.substr(path.size() + 1);
    for (;;) {
      const std::vector<std::string> names = client.children(path).names;
      const auto it = std::find(names.begin(), names.end(), nodeName);
      check(it != names.end(), "contender's lock node should exist");
      if (it == names.begin()) return std::stoll(nodeName.substr(2));
      EventQueue &deletions = t.newEventQueue();
      if (client.exists(path + "/" + *(it - 1), &deletions).rc == ZOK) deletions.next("deletion of the predecessor");
    }
  }

  int release() { return client.erase(path + "/" + nodeName); }
  std::string nodeName;

private:
  Context &t;
  Client &client;
  const std::string path;
};

Options withTimeout(int ms) {
  Options options;
  options.timeoutMs = ms;
  return options;
}

Registration manyClients("clients.many", ServerKind::shared, [](Context &t) {
  // 60 sessions run reads, writes, ephemeral creates, and transactions. No update may be lost or duplicated.
  Client &admin = t.connectWithRoot();
  const int clients = 60, rounds = 6, counters = 6;
  admin.create(t.root + "/owners");
  admin.create(t.root + "/logs");
  for (int n = 0; n < counters; n++) admin.create(t.root + "/counter" + std::to_string(n), "0");
  std::vector<Client *> sessions;
  std::vector<std::future<void>> jobs;
  for (int n = 0; n < clients; n++) sessions.push_back(&t.connect());
  for (int n = 0; n < clients; n++)
    jobs.push_back(t.spawn([&, n] {
      Client &client = *sessions[n];
      client.create(t.root + "/owners/c" + std::to_string(n), "", ZOO_EPHEMERAL);
      const std::string counter = t.root + "/counter" + std::to_string(n % counters), logs = t.root + "/logs";
      for (int round = 0; round < rounds; round++) {
        const std::string entry = client.create(logs + "/c" + std::to_string(n) + "-", std::to_string(round), ZOO_PERSISTENT_SEQUENTIAL).value;
        for (int rc = ZBADVERSION; rc == ZBADVERSION;) {
          const Result current = client.get(counter);
          const std::string next = std::to_string(std::stoi(current.value) + 1);
          zoo_op_t operations[2];
          zoo_op_result_t results[2];
          zoo_check_op_init(&operations[0], logs.c_str(), 0);
          zoo_set_op_init(&operations[1], counter.c_str(), next.data(), next.size(), current.stat.version, nullptr);
          rc = zoo_multi(client.handle, 2, operations, results);
          check(rc == ZOK || rc == ZBADVERSION, "conflict should return ZBADVERSION");
        }
        checkEqual(client.get(entry).value, std::to_string(round), "read of the client's own write");
      }
    }));
  joinAll(jobs);
  for (int n = 0; n < counters; n++)
    checkEqual(admin.get(t.root + "/counter" + std::to_string(n)).value, std::to_string(clients * rounds / counters), "counter value");
  checkEqual(admin.children(t.root + "/owners").names.size(), size_t(clients), "owners");
  std::vector<int> numbers;
  for (const std::string &name : admin.children(t.root + "/logs").names) numbers.push_back(std::stoi(name.substr(name.size() - 10)));
  std::sort(numbers.begin(), numbers.end());
  for (int n = 0; n < clients * rounds; n++) checkEqual(numbers.at(n), n, "sequence number");
  for (Client *client : sessions) client->close();
  checkEqual(admin.children(t.root + "/owners").names.size(), 0u, "owners after all clients closed");
});

Registration lock("use.lock", ServerKind::shared, [](Context &t) {
  // Each holder writes its fencing token, which must never decrease. One holder's session expires.
  Client &admin = t.connectWithRoot();
  const std::string path = t.root + "/lock", counter = t.root + "/counter";
  const int workers = 8, rounds = 6;
  admin.create(path);
  admin.create(counter, "0 -1");
  Relay &relay = t.startRelay(t.server->port);
  Client &victim = t.connectTo(relay.address(), withTimeout(2000));
  Lock victimLock(t, victim, path);
  checkEqual(victimLock.acquire(), 0, "first lock acquisition");
  std::atomic<int> holders{0};
  std::vector<std::future<void>> jobs;
  std::vector<Client *> sessions;
  for (int n = 0; n < workers; n++) sessions.push_back(&t.connect());
  for (int n = 0; n < workers; n++)
    jobs.push_back(t.spawn([&, n] {
      Client &client = *sessions[n];
      for (int round = 0; round < rounds; round++) {
        Lock mutex(t, client, path);
        const int64_t token = mutex.acquire();
        checkEqual(++holders, 1, "concurrent lock holders");
        const Result current = client.get(counter);
        long value, last;
        sscanf(current.value.c_str(), "%ld %ld", &value, &last);
        check(token > last, "fencing token decreased from " + toString(last) + " to " + toString(token));
        checkEqual(client.set(counter, std::to_string(value + 1) + " " + std::to_string(token), current.stat.version).rc, ZOK, "write under the lock");
        holders--;
        checkEqual(mutex.release(), ZOK, "release");
      }
    }));
  eventually([&] { return admin.children(path).stat.numChildren == workers + 1; }, "all contenders queued");
  relay.freeze();
  joinAll(jobs);
  checkEqual(admin.get(counter).value.substr(0, 3), std::to_string(workers * rounds) + " ", "increments under the lock");
  checkEqual(admin.children(path).stat.numChildren, 0, "remaining contenders");
});

Registration config("use.config", ServerKind::shared, [](Context &t) {
  // With one writer, every reader must see versions in order and eventually see the last one.
  Client &writer = t.connectWithRoot();
  const std::string path = t.root + "/config";
  const int readers = 12, changes = 150;
  writer.create(path, "0");
  std::vector<Client *> sessions;
  std::vector<std::future<void>> jobs;
  std::atomic<int> ready{0};
  for (int n = 0; n < readers; n++) sessions.push_back(&t.connect());
  for (int n = 0; n < readers; n++) {
    EventQueue &events = t.newEventQueue();
    jobs.push_back(t.spawn([&, n] {
      int last = -1;
      int64_t zxid = 0;
      while (last < changes) {
        const Result current = sessions[n]->get(path, &events);
        checkEqual(current.value, std::to_string(current.stat.version), "data should match the version");
        check(current.stat.version > last && current.stat.mzxid > zxid, "reader's version did not advance from " + toString(last) + " to " + toString(current.stat.version));
        if (last < 0) ready++;
        last = current.stat.version;
        zxid = current.stat.mzxid;
        if (last < changes) events.next("config change");
      }
    }));
  }
  eventually([&] { return ready == readers; }, "all readers started");
  for (int n = 1; n <= changes; n++) checkEqual(writer.set(path, std::to_string(n), n - 1).rc, ZOK, "config update");
  joinAll(jobs);
  for (int n = 0; n < 20; n++) {
    const int version = writer.set(path, "w").stat.version;
    for (Client *reader : sessions) {
      reader->sync(path);
      check(reader->get(path).stat.version >= version, "stale read after sync");
    }
  }
});

Registration leader("use.leader", ServerKind::shared, [](Context &t) {
  // Candidates queue for leadership. Leaders step down by network loss, session close, or resignation.
  Client &admin = t.connectWithRoot();
  const std::string path = t.root + "/election";
  admin.create(path);
  const int candidates = 6;
  std::vector<Relay *> relays;
  std::vector<Client *> clients;
  std::vector<Lock> locks;
  BlockingQueue<int> terms;
  std::vector<std::future<void>> jobs;
  for (int n = 0; n < candidates; n++) {
    relays.push_back(&t.startRelay(t.server->port));
    clients.push_back(&t.connectTo(relays[n]->address(), withTimeout(2000)));
    locks.emplace_back(t, *clients[n], path);
  }
  for (int n = 0; n < candidates; n++) {
    jobs.push_back(t.spawn([&, n] {
      locks[n].acquire();
      terms.put(n);
    }));
    eventually([&] { return admin.children(path).stat.numChildren == n + 1; }, "candidate registration");
  }
  const std::vector<std::string> exitModes = {"expires", "closes", "resigns", "expires", "resigns"};
  for (int n = 0; n < candidates; n++) {
    checkEqual(terms.next("leader"), n, "elected leader");
    checkEqual(terms.size(), 0u, "additional leaders");
    const std::string node = path + "/" + locks[n].nodeName;
    EventQueue &deletions = t.newEventQueue();
    checkEqual(admin.exists(node, &deletions).stat.ephemeralOwner, clients[n]->id(), "owner of the leader znode");
    if (n == candidates - 1) break;
    if (exitModes[n] == "expires") relays[n]->freeze();
    else if (exitModes[n] == "closes") clients[n]->close();
    else locks[n].release();
    checkEqual(deletions.next("deletion of the leader znode").type, ZOO_DELETED_EVENT, "event when the leader " + exitModes[n]);
  }
  joinAll(jobs);
});
} // namespace
