// Sessions: ephemeral ownership, termination, and survival across reconnects and server restarts.
#include "scenario.hpp"

namespace {
// Waits for the client's next state change and returns the new state.
int nextState(Client &client) { return client.sessionEvents.next("state").state; }

Registration ephemerals("sessions.ephemerals", ServerKind::shared, [](Context &t) {
  Relay &relay = t.startRelay(t.server->port);
  Client &watcher = t.connectWithRoot(), &owner = t.connectTo(relay.address());
  EventQueue &events = t.newEventQueue();
  const std::string path = t.root + "/ephemeral";
  owner.create(path, "mine", ZOO_EPHEMERAL);
  const int64_t id = owner.id();
  checkEqual(watcher.exists(path, &events).stat.ephemeralOwner, id, "ephemeral owner");
  relay.dropConnections();
  checkEqual(nextState(owner), ZOO_CONNECTING_STATE, "state after disconnect");
  owner.waitForConnection();
  checkEqual(owner.id(), id, "session ID after reconnect");
  checkEqual(owner.get(path).value, "mine", "data after reconnect");
  watcher.sync(path);
  checkEqual(events.size(), 0u, "events");
  checkEqual(owner.close(), ZOK, "close");
  checkEqual(events.next("event").type, ZOO_DELETED_EVENT, "event after session close");
  checkEqual(watcher.children(t.root).names.size(), 0u, "remaining children");
});

Registration expiry("sessions.expiry", ServerKind::shared, [](Context &t) {
  Relay &relay = t.startRelay(t.server->port);
  Options shortTimeout;
  shortTimeout.timeoutMs = 3000;
  Client &watcher = t.connectWithRoot(), &partitioned = t.connectTo(relay.address(), shortTimeout);
  for (int n = 0; n < 20; n++) partitioned.create(t.root + "/n" + std::to_string(n), "", ZOO_EPHEMERAL);
  partitioned.create(t.root + "/stays");
  EventQueue &deletions = t.newEventQueue();
  watcher.exists(t.root + "/n0", &deletions);
  relay.freeze();
  checkEqual(deletions.next("expiry event").type, ZOO_DELETED_EVENT, "event after session expiry");
  watcher.sync(t.root);
  checkEqual(watcher.children(t.root).names, std::vector<std::string>{"stays"}, "remaining children");
  relay.thaw();
  partitioned.sessionEvents.waitFor([](const Event &event) { return event.state == ZOO_EXPIRED_SESSION_STATE; }, "session expiry");
  check(is_unrecoverable(partitioned.handle) == ZINVALIDSTATE, "handle should be unrecoverable");
  checkEqual(partitioned.exists(t.root).rc, ZINVALIDSTATE, "request on an expired session");
  check(t.connect().id() != partitioned.id(), "new handle should get a new session");
});

Registration takeOver("sessions.take-over", ServerKind::shared, [](Context &t) {
  // Freeze the first client's network so that it cannot reconnect and reclaim the session.
  Relay &relay = t.startRelay(t.server->port);
  t.connectWithRoot();
  Client &first = t.connectTo(relay.address());
  const std::string path = t.root + "/ephemeral";
  first.create(path, "", ZOO_EPHEMERAL);
  Options options;
  options.id = *zoo_client_id(first.handle);
  relay.freeze();
  Client &second = t.connect(options);
  checkEqual(second.id(), options.id.client_id, "session ID after takeover");
  checkEqual(memcmp(zoo_client_id(second.handle)->passwd, options.id.passwd, 16), 0, "session password");
  checkEqual(nextState(first), ZOO_CONNECTING_STATE, "state of the first client");
  checkEqual(second.exists(path).stat.ephemeralOwner, options.id.client_id, "ephemeral owner after takeover");
  // A wrong password does not open a session.
  options.id = *zoo_client_id(t.connect().handle);
  memset(options.id.passwd, 0, 16);
  Client wrongPassword(t.server->address(), options);
  wrongPassword.sessionEvents.waitFor([](const Event &event) { return event.state == ZOO_EXPIRED_SESSION_STATE; }, "rejection of a wrong password");
});

Registration timeouts("sessions.timeouts", ServerKind::shared, [](Context &t) {
  for (const auto &testCase : std::vector<std::pair<int, int>>{{100, 1000}, {5000, 5000}, {300000, 60000}}) {
    Options options;
    options.timeoutMs = testCase.first;
    checkEqual(zoo_recv_timeout(t.connect(options).handle), testCase.second, "negotiated timeout for " + toString(testCase.first) + " ms");
  }
});

Registration close("sessions.close", ServerKind::shared, [](Context &t) {
  Client &watcher = t.connectWithRoot(), &client = t.connect();
  EventQueue &events = t.newEventQueue();
  client.create(t.root + "/ephemeral", "", ZOO_EPHEMERAL);
  watcher.exists(t.root + "/ephemeral", &events);
  Options options;
  options.id = *zoo_client_id(client.handle);
  checkEqual(client.close(), ZOK, "close");
  checkEqual(events.next("event").type, ZOO_DELETED_EVENT, "event after session close");
  Client resumed(t.server->address(), options);
  resumed.sessionEvents.waitFor([](const Event &event) { return event.state == ZOO_EXPIRED_SESSION_STATE; }, "rejection of a closed session");
});

Registration restart("sessions.reconnect-restart", ServerKind::dedicated, [](Context &t) {
  Server &server = t.startServer();
  // List the server several times to shorten the connect timeout, because a server that is starting may not
  // respond.
  const std::string address = server.address(), hosts = address + "," + address + "," + address + "," + address;
  Options options;
  Client &client = t.connectTo(hosts, options);
  client.create("/node", "0");
  client.create("/ephemeral", "mine", ZOO_EPHEMERAL);
  EventQueue &data = t.newEventQueue(), &children = t.newEventQueue(), &absent = t.newEventQueue(), &unused = t.newEventQueue();
  const int64_t id = client.id();
  client.exists("/deleted-meanwhile", &unused);
  for (int round = 0; round < 2; round++) {
    // The library restores its watches after reconnecting.
    client.get("/node", &data);
    client.children("/node", &children);
    client.exists("/absent" + std::to_string(round), &absent);
    server.kill();
    checkEqual(nextState(client), ZOO_CONNECTING_STATE, "state while the server is down");
    server.start();
    client.waitForConnection();
    checkEqual(client.id(), id, "session ID");
    checkEqual(client.get("/ephemeral").value, "mine", "ephemeral data");
    checkEqual(data.size() + children.size() + absent.size(), 0u, "spurious events");
    Client &other = t.connectTo(hosts);
    other.set("/node", std::to_string(round));
    other.create("/node/r" + std::to_string(round));
    other.create("/absent" + std::to_string(round));
    checkEqual(data.next("event"), Event{ZOO_CHANGED_EVENT, 0, "/node"}, "data watch after restart");
    checkEqual(children.next("event"), Event{ZOO_CHILD_EVENT, 0, "/node"}, "child watch after restart");
    checkEqual(absent.next("event"), Event{ZOO_CREATED_EVENT, 0, "/absent" + std::to_string(round)}, "exists watch after restart");
    other.close();
  }
  checkEqual(unused.size(), 0u, "events for a znode that was never created");
  client.close();
  Client &other = t.connectTo(hosts);
  checkEqual(other.exists("/ephemeral").rc, ZNONODE, "ephemeral after session close");
});

Registration missed("sessions.missed-changes", ServerKind::shared, [](Context &t) {
  // Changes made while the client is disconnected trigger its watches when it reconnects.
  Relay &relay = t.startRelay(t.server->port);
  Client &client = t.connectTo(relay.address()), &other = t.connectWithRoot();
  const std::string path = t.root + "/";
  for (const char *name : {"changed", "deleted", "parent", "same"}) other.create(path + name);
  std::vector<EventQueue *> events;
  for (int n = 0; n < 6; n++) events.push_back(&t.newEventQueue());
  client.get(path + "changed", events[0]);
  client.get(path + "deleted", events[1]);
  client.children(path + "parent", events[2]);
  client.exists(path + "created", events[3]);
  client.get(path + "same", events[4]);
  client.children(path + "deleted", events[5]);
  relay.freeze();
  relay.dropConnections();
  checkEqual(nextState(client), ZOO_CONNECTING_STATE, "state");
  other.set(path + "changed", "x");
  other.erase(path + "deleted");
  other.create(path + "parent/child");
  other.create(path + "created");
  relay.thaw();
  client.waitForConnection();
  checkEqual(events[0]->next("event"), Event{ZOO_CHANGED_EVENT, 0, path + "changed"}, "event for the changed znode");
  checkEqual(events[1]->next("event"), Event{ZOO_DELETED_EVENT, 0, path + "deleted"}, "event for the deleted znode");
  checkEqual(events[2]->next("event"), Event{ZOO_CHILD_EVENT, 0, path + "parent"}, "event for the changed parent");
  checkEqual(events[3]->next("event"), Event{ZOO_CREATED_EVENT, 0, path + "created"}, "event for the created znode");
  checkEqual(events[5]->next("event"), Event{ZOO_DELETED_EVENT, 0, path + "deleted"}, "event for the deleted parent");
  client.sync(t.root);
  checkEqual(events[4]->size(), 0u, "events for the unchanged znode");
});
} // namespace
