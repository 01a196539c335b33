"""kazoo's data-sharing recipes: parties, counters, queues, caches, and set partitioners."""
import threading

from kazoo.protocol.states import EventType
from kazoo.recipe.cache import TreeCache, TreeEvent
from kazoo.recipe.watchers import PatientChildrenWatch

from harness.expect import EventRecorder, check, assert_equal, eventually
from harness.runner import scenario


@scenario("recipes.party")
def party(t):
    clients, path = [t.client() for _ in range(3)], t.root + "/party"
    parties = [client.Party(path, "c%d" % n) for n, client in enumerate(clients)]
    for member in parties:
        member.join()
    parties[0].join()
    assert_equal((len(parties[0]), sorted(parties[1])), (3, ["c0", "c1", "c2"]), "members")
    assert_equal((parties[0].leave(), parties[0].leave()), (True, False), "first and second leave")
    clients[1].stop()
    assert_equal(list(parties[2]), ["c2"], "remaining members")


@scenario("recipes.shallow-party")
def shallow_party(t):
    clients, path = [t.client() for _ in range(3)], t.root + "/party"
    parties = [client.ShallowParty(path, "c%d" % n) for n, client in enumerate(clients)]
    for member in parties:
        member.join()
    assert_equal((len(parties[0]), sorted(parties[0])), (3, ["c0", "c1", "c2"]), "members")
    parties[0].leave()
    clients[1].stop()
    assert_equal(list(parties[2]), ["c2"], "remaining members")


@scenario("recipes.counter")
def counter(t):
    clients, path = [t.client() for _ in range(6)], t.root + "/counter"
    clients[0].ensure_path(path)

    def add_to_counter(client):
        shared_counter = client.Counter(path)
        for _ in range(15):
            shared_counter += 3
            shared_counter -= 1

    for worker in clients:
        t.spawn(add_to_counter, worker)
    t.join_all()
    assert_equal(clients[0].Counter(path).value, 6 * 15 * 2, "counter total")
    last = clients[0].Counter(path)
    last += 1
    assert_equal((last.pre_value, last.post_value), (180, 181), "pre_value and post_value")
    float_counter = clients[0].Counter(t.root + "/real", default=0.5)
    float_counter += 0.25
    assert_equal(float_counter.value, 0.75, "float counter")
    curator = clients[0].Counter(t.root + "/curator", support_curator=True)
    curator += 258
    assert_equal(clients[1].get(t.root + "/curator")[0], b"\0\0\1\2", "Curator integer encoding")


@scenario("recipes.queue")
def queue(t):
    producers, consumers, path = [t.client() for _ in range(3)], [t.client() for _ in range(3)], t.root + "/queue"
    first = producers[0].Queue(path)
    assert_equal((len(first), first.get()), (0, None), "empty queue")
    for value, priority in ((b"later", 200), (b"second", 100), (b"first", 5), (b"third", 100)):
        first.put(value, priority)
    assert_equal([first.get() for _ in range(5)], [b"first", b"second", b"third", b"later", None], "order by priority, then by age")

    def produce(n):
        shared_queue = producers[n].Queue(path)
        for i in range(40):
            shared_queue.put(b"%d-%d" % (n, i))

    def consume(n):
        shared_queue, received = consumers[n].Queue(path), []
        while len(consumed) < 120:
            value = shared_queue.get()
            if value is not None:
                received.append(value)
                consumed.append(value)
        return received

    consumed = []
    jobs = [t.spawn(produce, n) for n in range(3)]
    consumer_jobs = [t.spawn(consume, n) for n in range(3)]
    for job in jobs:
        job.result()
    batches = [job.result() for job in consumer_jobs]
    expected = sorted(b"%d-%d" % (n, i) for n in range(3) for i in range(40))
    assert_equal(sorted(sum(batches, [])), expected, "each entry consumed exactly once")


@scenario("recipes.locking-queue")
def locking_queue(t):
    clients, path = [t.client() for _ in range(3)], t.root + "/queue"
    queues = [client.LockingQueue(path) for client in clients]
    queues[0].put_all([b"b", b"c"])
    queues[0].put(b"a", priority=1)
    assert_equal(len(queues[0]), 3, "length")
    assert_equal([client.get(25) for client in queues], [b"a", b"b", b"c"], "one entry per consumer")
    assert_equal((queues[0].holds_lock(), queues[0].consume(), queues[0].consume()), (True, True, False), "entry consumed only once")
    assert_equal(queues[0].get(0.2), None, "get with all entries locked")
    waiter = t.spawn(queues[0].get, 25)
    assert_equal(queues[1].release(), True, "release")
    assert_equal(waiter.result(), b"b", "released entry")
    queues[0].consume()
    waiter = t.spawn(queues[0].get, 25)
    clients[2].stop()
    assert_equal(waiter.result(), b"c", "entry held by a closed session")
    queues[0].consume()
    assert_equal(len(queues[0]), 0, "final state")


@scenario("recipes.data-watch")
def data_watch(t):
    client, other, path = t.client_with_root(), t.client(), t.root + "/node"
    calls = EventRecorder()

    @client.DataWatch(path)
    def on_change(data, stat, event):
        calls((data, stat.version if stat else None, event.type if event else None))
        return data != b"stop"

    assert_equal(calls.next(), (None, None, None), "missing znode")
    other.create(path, b"one")
    assert_equal(calls.next(), (b"one", 0, EventType.CREATED), "event after create")
    other.set(path, b"two")
    assert_equal(calls.next(), (b"two", 1, EventType.CHANGED), "config update")
    other.delete(path)
    assert_equal(calls.next(), (None, None, EventType.DELETED), "event after delete")
    other.create(path, b"again")
    assert_equal(calls.next(), (b"again", 0, EventType.CREATED), "event after re-create")
    other.set(path, b"stop")
    assert_equal(calls.next(), (b"stop", 1, EventType.CHANGED), "last change")
    other.set(path, b"unseen")
    client.sync(path)
    calls.assert_empty("callback after the watch was stopped")


@scenario("recipes.children-watch")
def children_watch(t):
    client, other = t.client_with_root(), t.client()
    calls = EventRecorder()

    @client.ChildrenWatch(t.root, send_event=True)
    def on_change(children, event):
        calls((sorted(children), event.type if event else None))
        return "stop" not in children

    assert_equal(calls.next(), ([], None), "initial state")
    other.create(t.root + "/a")
    assert_equal(calls.next(), (["a"], EventType.CHILD), "child creation")
    other.create(t.root + "/b", ephemeral=True)
    assert_equal(calls.next(), (["a", "b"], EventType.CHILD), "event after ephemeral child create")
    other.set(t.root + "/a", b"no news")
    other.stop()
    assert_equal(calls.next(), (["a"], EventType.CHILD), "event after session close")
    client.create(t.root + "/stop")
    assert_equal(calls.next(), (["a", "stop"], EventType.CHILD), "last callback")
    client.create(t.root + "/unseen")
    client.sync(t.root)
    calls.assert_empty("callback after the watch was stopped")


@scenario("recipes.patient-children-watch")
def patient_children_watch(t):
    client, other = t.client_with_root(), t.client()
    client.create(t.root + "/a")
    watch = PatientChildrenWatch(client, t.root, time_boundary=0.3)
    children, changed = watch.start().get(timeout=25)
    assert_equal(children, ["a"], "stable children")
    assert_equal(changed.ready(), False, "no change yet")
    other.create(t.root + "/b")
    check(changed.get(timeout=25), "later change should be reported")


@scenario("recipes.tree-cache")
def tree_cache(t):
    relay = t.relay()
    client, other = t.client_with_root(relay.address), t.client()
    for path in ("/a", "/a/b", "/c"):
        client.create(t.root + path, path.encode())
    cache, events, faults = TreeCache(client, t.root), EventRecorder(), EventRecorder()
    cache.listen(lambda event: events((event.event_type, event.event_data.path if event.event_data else None)))
    cache.listen_fault(faults)
    cache.start()
    seen = [events.next() for _ in range(5)]
    added = [(TreeEvent.NODE_ADDED, t.root + path) for path in ("", "/a", "/a/b", "/c")]
    assert_equal((sorted(seen[:4]), seen[4]), (added, (TreeEvent.INITIALIZED, None)), "initial state")
    assert_equal(cache.get_data(t.root + "/a/b").data, b"/a/b", "cached data")
    assert_equal(cache.get_children(t.root), frozenset(("a", "c")), "cached children")
    other.set(t.root + "/a/b", b"new")
    assert_equal(events.next(), (TreeEvent.NODE_UPDATED, t.root + "/a/b"), "config update")
    assert_equal(cache.get_data(t.root + "/a/b").data, b"new", "cached data after the update")
    other.create(t.root + "/c/d/e", makepath=True)
    assert_equal([events.next(), events.next()], [(TreeEvent.NODE_ADDED, t.root + p) for p in ("/c/d", "/c/d/e")], "new nodes")
    other.delete(t.root + "/a", recursive=True)
    removed = [(TreeEvent.NODE_REMOVED, t.root + p) for p in ("/a", "/a/b")]
    assert_equal(sorted([events.next(), events.next()]), removed, "removed nodes")
    relay.freeze()
    relay.drop_connections()
    assert_equal(events.next(), (TreeEvent.CONNECTION_SUSPENDED, None), "event after disconnect")
    other.create(t.root + "/meanwhile")
    relay.thaw()
    assert_equal(events.next(), (TreeEvent.CONNECTION_RECONNECTED, None), "event after reconnect")
    assert_equal(events.next(), (TreeEvent.NODE_ADDED, t.root + "/meanwhile"), "znode created while disconnected")
    cache.close()
    faults.assert_empty("fault")


@scenario("recipes.partitioner")
def partitioner(t):
    items, path = tuple(range(7)), t.root + "/partition"
    clients = [t.client() for _ in range(2)]

    def run_member(n, stop):
        """Runs the member loop from kazoo's documentation."""
        member = clients[n].SetPartitioner(path, items, identifier="c%d" % n, time_boundary=0.3, state_change_event=threading.Event())
        while not stop.is_set() and not member.failed:
            if member.release:
                assignments[n] = None
                member.release_set()
            elif member.acquired:
                assignments[n] = sorted(member)
                member.state_change_event.wait(0.05)
            elif member.allocating:
                member.wait_for_acquire(0.2)
        assignments[n] = None
        member.finish()

    assignments, stops = [None, None], [threading.Event(), threading.Event()]
    first = t.spawn(run_member, 0, stops[0])
    eventually(lambda: assignments[0] == list(items), "single member owns all items")
    second = t.spawn(run_member, 1, stops[1])
    eventually(lambda: assignments == [[0, 2, 4, 6], [1, 3, 5]], "items split between two members")
    stops[0].set()
    first.result()
    eventually(lambda: assignments[1] == list(items), "second member owns all items after the first leaves")
    stops[1].set()
    second.result()
    assert_equal(clients[0].get_children(path + "/party"), [], "remaining members")
