"""Watches: each supported type fires once, for the right events, before the change is readable."""
from kazoo.handlers.threading import SequentialThreadingHandler
from kazoo.protocol.states import EventType, WatchedEvent

from harness.expect import EventRecorder, check, assert_equal, eventually
from harness.runner import scenario, skip

for kind in ("persistent", "persistent-recursive", "remove"):
    skip("watches." + kind, "kazoo 2.11.0 does not support addWatch or removeWatches")


def watched_event(kind, path):
    return WatchedEvent(kind, "CONNECTED", path)


@scenario("watches.data")
def data(t):
    client, other, path = t.client_with_root(), t.client(), t.root + "/node"
    client.create(path, b"")
    first, second, events = EventRecorder(), EventRecorder(), EventRecorder()
    client.get(path, watch=first)
    client.get(path, watch=second)
    other.set(path, b"one")
    assert_equal(first.next(), watched_event(EventType.CHANGED, path), "event after set")
    assert_equal(second.next(), watched_event(EventType.CHANGED, path), "event after set for the second watcher")
    other.set(path, b"two")
    client.get(path, watch=events)
    other.create(path + "/child")
    other.set_acls(path, other.get_acls(path)[0])
    other.delete(path + "/child")
    other.delete(path)
    assert_equal(events.next(), watched_event(EventType.DELETED, path), "data watch should ignore child and ACL changes and fire on delete")
    first.assert_empty("second event from a one-time watch")


@scenario("watches.exists")
def exists(t):
    client, other, path = t.client_with_root(), t.client(), t.root + "/node"
    events = EventRecorder()
    assert_equal(client.exists(path, watch=events), None, "exists on a missing znode")
    other.create(path)
    assert_equal(events.next(), watched_event(EventType.CREATED, path), "event after create")
    client.exists(path, watch=events)
    other.set(path, b"x")
    assert_equal(events.next(), watched_event(EventType.CHANGED, path), "event after set")
    client.exists(path, watch=events)
    other.delete(path)
    assert_equal(events.next(), watched_event(EventType.DELETED, path), "event after delete")
    client.exists(path, watch=events)
    with other.transaction() as transaction:
        transaction.create(path)
        transaction.delete(path)
    assert_equal(events.next(), watched_event(EventType.CREATED, path), "event after create in a transaction")
    events.assert_empty()


@scenario("watches.children")
def children(t):
    client, other, path = t.client_with_root(), t.client(), t.root + "/node"
    client.create(path)
    events = EventRecorder()
    client.get_children(path, watch=events)
    other.set(path, b"x")
    other.create(path + "/child")
    assert_equal(events.next(), watched_event(EventType.CHILD, path), "event after child create")
    client.get_children(path, watch=events)
    other.set(path + "/child", b"x")
    other.create(path + "/child/grandchild")
    other.delete(path + "/child/grandchild")
    other.delete(path + "/child")
    assert_equal(events.next(), watched_event(EventType.CHILD, path), "child watch should fire only on child delete")
    events.assert_empty()
    # kazoo invokes a callback once per watch type that fires, in this case data and children.
    client.get_children(path, watch=events)
    shared_watcher = EventRecorder()
    client.get(path, watch=shared_watcher)
    client.get_children(path, include_data=True, watch=shared_watcher)
    other.delete(path)
    assert_equal(events.next(), watched_event(EventType.DELETED, path), "event after delete")
    assert_equal([shared_watcher.next(), shared_watcher.next()], [watched_event(EventType.DELETED, path)] * 2, "delete event for data and child watches")
    client.exists(path)
    shared_watcher.assert_empty()


class RecordingHandler(SequentialThreadingHandler):
    """Records events in the thread that also reads responses, which preserves their arrival order."""

    def __init__(self):
        super().__init__()
        self.paths = set()

    def dispatch_callback(self, callback):
        self.paths.add(callback.args[0].path)
        super().dispatch_callback(callback)


@scenario("watches.order")
def order(t):
    recorder = RecordingHandler()
    client, other = t.client_with_root(handler=recorder), t.client()
    for n in range(60):
        path = "%s/n%d" % (t.root, n)
        new_path = "%s/ahead%d" % (t.root, n)
        client.create(path, b"old")
        client.get(path, watch=lambda event: None)
        client.exists(new_path, watch=lambda event: None)
        with other.transaction() as transaction:
            transaction.set_data(path, b"new")
            transaction.create(new_path)
        eventually(lambda: client.get(path)[0] == b"new", "change visible to the reader")
        check(path in recorder.paths, "change was read before its event arrived (round %d)" % n)
        check(new_path in recorder.paths, "change was read before its transaction's other event arrived (round %d)" % n)


@scenario("watches.order-of-events")
def order_of_events(t):
    client, other = t.client_with_root(), t.client()
    events = EventRecorder()
    paths = ["%s/n%03d" % (t.root, n) for n in range(200)]
    for result in [client.exists_async(path, watch=events) for path in reversed(paths)]:
        result.get(timeout=25)
    for result in [other.create_async(path) for path in paths]:
        result.get(timeout=25)
    assert_equal([events.next().path for _ in paths], paths, "event order")
