// Watches: each supported type fires once, for the right events, before the change is readable.
#include "scenario.hpp"

namespace {
Registration persistent("watches.persistent", "the C client 3.8.2 does not support addWatch");
Registration recursive("watches.persistent-recursive", "the C client 3.8.2 does not support addWatch");

Event makeEvent(int type, const std::string &path) { return {type, 0, path}; }

Registration data("watches.data", ServerKind::shared, [](Context &t) {
  Client &client = t.connectWithRoot(), &other = t.connect();
  EventQueue &first = t.newEventQueue(), &second = t.newEventQueue();
  const std::string path = t.root + "/node";
  client.create(path);
  client.get(path, &first);
  client.get(path, &second);
  other.set(path, "one");
  checkEqual(first.next("event"), makeEvent(ZOO_CHANGED_EVENT, path), "event after set");
  checkEqual(second.next("event"), makeEvent(ZOO_CHANGED_EVENT, path), "event after set for the second watcher");
  other.set(path, "two");
  client.get(path, &second);
  other.create(path + "/child");
  other.setAcl(path, &ZOO_OPEN_ACL_UNSAFE);
  other.erase(path + "/child");
  other.erase(path);
  checkEqual(second.next("event"), makeEvent(ZOO_DELETED_EVENT, path), "data watch should ignore child and ACL changes and fire on delete");
  client.sync(path);
  checkEqual(first.size() + second.size(), 0u, "extra events from one-time watches");
});

Registration exists("watches.exists", ServerKind::shared, [](Context &t) {
  Client &client = t.connectWithRoot(), &other = t.connect();
  EventQueue &events = t.newEventQueue();
  const std::string path = t.root + "/node";
  checkEqual(client.exists(path, &events).rc, ZNONODE, "exists on a missing znode");
  other.create(path);
  checkEqual(events.next("event"), makeEvent(ZOO_CREATED_EVENT, path), "event after create");
  client.exists(path, &events);
  other.set(path, "x");
  checkEqual(events.next("event"), makeEvent(ZOO_CHANGED_EVENT, path), "event after set");
  client.exists(path, &events);
  other.erase(path);
  checkEqual(events.next("event"), makeEvent(ZOO_DELETED_EVENT, path), "event after delete");
});

Registration children("watches.children", ServerKind::shared, [](Context &t) {
  Client &client = t.connectWithRoot(), &other = t.connect();
  EventQueue &events = t.newEventQueue();
  const std::string path = t.root + "/node";
  client.create(path);
  client.children(path, &events);
  other.set(path, "x");
  other.create(path + "/child");
  checkEqual(events.next("event"), makeEvent(ZOO_CHILD_EVENT, path), "event after child create");
  client.children(path, &events);
  other.set(path + "/child", "x");
  other.create(path + "/child/grandchild");
  other.erase(path + "/child/grandchild");
  other.erase(path + "/child");
  checkEqual(events.next("event"), makeEvent(ZOO_CHILD_EVENT, path), "event after child delete");
  client.children(path, &events);
  other.erase(path);
  checkEqual(events.next("event"), makeEvent(ZOO_DELETED_EVENT, path), "event after delete");
  client.sync(path);
  checkEqual(events.size(), 0u, "extra events");
});

Registration global("watches.global", ServerKind::shared, [](Context &t) {
  // The older API takes a watch flag and delivers events to the session's default watcher.
  Client &client = t.connectWithRoot(), &other = t.connect();
  EventQueue &events = t.newEventQueue();
  zoo_set_watcher(client.handle, onEvent);
  zoo_set_context(client.handle, &events);
  Stat stat;
  String_vector names{};
  checkEqual(zoo_exists(client.handle, (t.root + "/a").c_str(), 1, &stat), ZNONODE, "exists");
  checkEqual(zoo_get_children(client.handle, t.root.c_str(), 1, &names), ZOK, "children");
  deallocate_String_vector(&names);
  other.create(t.root + "/a");
  checkEqual(events.next("event"), makeEvent(ZOO_CREATED_EVENT, t.root + "/a"), "znode event");
  checkEqual(events.next("event"), makeEvent(ZOO_CHILD_EVENT, t.root), "parent event");
});

Registration remove("watches.remove", ServerKind::shared, [](Context &t) {
  Client &client = t.connectWithRoot(), &other = t.connect();
  EventQueue &first = t.newEventQueue(), &second = t.newEventQueue(), &removed = t.newEventQueue();
  const std::string path = t.root + "/node";
  client.create(path);
  client.get(path, &first);
  client.get(path, &second);
  client.children(path, &removed);
  auto isWatched = [&](const char *command) { return sendFourLetterWord(t.server->port, command).find(path) != std::string::npos; };
  check(isWatched("wchp"), "wchp should list the watches");
  checkEqual(zoo_remove_watches(client.handle, path.c_str(), ZWATCHTYPE_DATA, onEvent, &second, 0), ZOK, "remove one of two watches");
  checkEqual(zoo_remove_watches(client.handle, path.c_str(), ZWATCHTYPE_CHILD, onEvent, &removed, 0), ZOK, "remove the child watch");
  other.set(path, "x");
  other.create(path + "/child");
  checkEqual(first.next("event"), makeEvent(ZOO_CHANGED_EVENT, path), "event for the remaining watch");
  client.sync(path);
  checkEqual(second.size() + removed.size(), 0u, "events for removed watches");
  check(!isWatched("wchp"), "wchp should not list the watches");
  checkEqual(zoo_remove_watches(client.handle, path.c_str(), ZWATCHTYPE_DATA, onEvent, &second, 0), ZNOWATCHER, "remove when already removed");
  client.get(path, &first);
  client.get(path, &second);
  checkEqual(zoo_remove_all_watches(client.handle, path.c_str(), ZWATCHTYPE_ANY, 0), ZOK, "remove all watches");
  check(!isWatched("wchp"), "wchp should not list the watches after removing all");
});

// Checks delivery order as seen by the library. It queues the responses and events of a connection, and
// delivers an event before any response that arrived after it.
Registration order("watches.order", ServerKind::shared, [](Context &t) {
  Client &client = t.connectWithRoot(), &other = t.connect();
  for (int round = 0; round < 60; round++) {
    EventQueue &events = t.newEventQueue(), &created = t.newEventQueue();
    const std::string path = t.root + "/n" + std::to_string(round), newPath = t.root + "/a" + std::to_string(round);
    client.create(path, "old");
    client.get(path, &events);
    client.exists(newPath, &created);
    zoo_op_t operations[2];
    zoo_op_result_t results[2];
    zoo_set_op_init(&operations[0], path.c_str(), "new", 3, -1, nullptr);
    zoo_create_op_init(&operations[1], newPath.c_str(), "", 0, &ZOO_OPEN_ACL_UNSAFE, 0, nullptr, 0);
    checkEqual(zoo_multi(other.handle, 2, operations, results), ZOK, "multi");
    // Use an asynchronous call, because synchronous responses bypass the library's event queue.
    struct Observation {
      Latch done;
      EventQueue *events, *created;
      size_t eventCount = 0;
      std::string data;
    };
    for (bool changed = false; !changed;) {
      Observation observation;
      observation.events = &events;
      observation.created = &created;
      zoo_aget(client.handle, path.c_str(), 0, [](int, const char *value, int length, const Stat *, const void *data) {
        Observation *observation = static_cast<Observation *>(const_cast<void *>(data));
        observation->eventCount = observation->events->size() + observation->created->size();
        observation->data.assign(value, length);
        observation->done.set();
      }, &observation);
      observation.done.wait("get response");
      changed = observation.data == "new";
      if (changed) checkEqual(observation.eventCount, 2u, "events delivered before the read that observes the change, round " + std::to_string(round));
    }
  }
});
} // namespace
