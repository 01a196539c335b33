"""Common use cases under contention: locks, configuration, leader election, and many clients."""
import threading

from kazoo.exceptions import BadVersionError, KazooException

from harness.expect import EventRecorder, check, assert_equal, wait_for_event
from harness.runner import scenario


@scenario("clients.many")
def many_clients(t):
    """60 sessions mix reads, writes, watches, ephemerals, and multis with no lost or duplicate updates."""
    admin, count, rounds, counters = t.client_with_root(), 60, 6, 6
    for name in ["/owners", "/logs"] + ["/counter%d" % n for n in range(counters)]:
        admin.create(t.root + name, b"0")
    clients = [t.client() for _ in range(count)]
    start = threading.Event()

    def run_worker(n, client):
        start.wait(25)
        client.create("%s/owners/c%02d" % (t.root, n), b"%d" % client.client_id[0], ephemeral=True)
        for iteration in range(rounds):
            created = client.create_async("%s/logs/c%02d-" % (t.root, n), b"%d" % iteration, sequence=True)
            increment(client, "%s/counter%d" % (t.root, n % counters), t.root + "/logs")
            path = created.get(timeout=25)
            assert_equal(client.get(path)[0], b"%d" % iteration, "read of the client's own write")
        return n

    jobs = [t.spawn(run_worker, n, client) for n, client in enumerate(clients)]
    start.set()
    assert_equal(sorted(job.result() for job in jobs), list(range(count)), "completed clients")
    owners, logs = admin.get_children(t.root + "/owners"), admin.get_children(t.root + "/logs")
    assert_equal((len(owners), len(logs)), (count, count * rounds), "owners and log entries")
    for n in range(counters):
        total = admin.get("%s/counter%d" % (t.root, n))[0]
        assert_equal(total, b"%d" % (count * rounds // counters), "counter value")
    assert_equal(sorted(int(name[-10:]) for name in logs), list(range(count * rounds)), "sequence numbers")
    for n in range(count):
        entries = sorted((name for name in logs if name.startswith("c%02d-" % n)), key=lambda name: name[-10:])
        assert_equal([admin.get(t.root + "/logs/" + name)[0] for name in entries], [b"%d" % r for r in range(rounds)], "order")
    deletions = EventRecorder()
    admin.get_children(t.root + "/owners", watch=deletions)
    for client in clients:
        client.stop()
    deletions.next("change to the owners")
    assert_equal(admin.get_children(t.root + "/owners"), [], "owners after all clients closed")


def increment(client, path, guard):
    """Increments the counter with a versioned write in a transaction."""
    while True:
        data, stat = client.get(path)
        transaction = client.transaction()
        transaction.check(guard, 0)
        transaction.set_data(path, b"%d" % (int(data) + 1), stat.version)
        result = transaction.commit()[1]
        if not isinstance(result, Exception):
            return
        check(isinstance(result, BadVersionError), "conflict should raise BadVersionError: %r" % result)


@scenario("use.lock")
def lock(t):
    """Each holder writes its fencing token, which must never decrease. One holder's session expires."""
    admin, workers, rounds = t.client_with_root(), 8, 6
    counter, path, relay = t.root + "/counter", t.root + "/lock", t.relay()
    admin.create(counter, b"0 -1")
    victim = t.client(relay.address, timeout=2)
    victim_lock = victim.Lock(path, "victim")
    check(victim_lock.acquire(timeout=25), "first lock acquisition")
    holders, order = [], []

    def run_worker(client, name):
        mutex = client.Lock(path, name)
        for _ in range(rounds):
            check(mutex.acquire(timeout=25), "%s should acquire the lock" % name)
            holders.append(name)
            assert_equal(len(holders), 1, "concurrent lock holders")
            token = int(mutex.node[-10:])
            data, stat = client.get(counter)
            value, last = map(int, data.split())
            check(token > last, "fencing token decreased from %d to %d" % (last, token))
            client.set(counter, b"%d %d" % (value + 1, token), stat.version)
            order.append(token)
            holders.remove(name)
            mutex.release()

    jobs = [t.spawn(run_worker, t.client(), "w%d" % n) for n in range(workers)]
    relay.freeze()
    for job in jobs:
        job.result()
    value, last = map(int, admin.get(counter)[0].split())
    assert_equal(value, workers * rounds, "increments under the lock")
    assert_equal(order, sorted(order), "lock acquisition order")
    assert_equal(admin.get_children(path), [], "remaining contenders")


@scenario("use.config")
def config(t):
    """With one writer, every reader must see versions in order and eventually see the last one."""
    writer, readers, changes = t.client_with_root(), [t.client() for _ in range(15)], 150
    path, final_value = t.root + "/config", b"v%d" % changes
    writer.create(path, b"v0")
    seen, stop_events = [[] for _ in readers], [threading.Event() for _ in readers]

    def follow(n, client):
        def on_change(data, stat):
            seen[n].append((data, stat.version, stat.mzxid))
            if data == final_value:
                stop_events[n].set()

        client.DataWatch(path, on_change)

    for n, client in enumerate(readers):
        follow(n, client)
    for result in [writer.set_async(path, b"v%d" % n, n - 1) for n in range(1, changes + 1)]:
        result.get(timeout=25)
    for n, history in enumerate(seen):
        wait_for_event(stop_events[n], "reader %d sees the last change" % n)
        versions = [version for _, version, _ in history]
        zxids = [zxid for _, _, zxid in history]
        assert_equal(versions, sorted(set(versions)), "versions that reader %d saw" % n)
        assert_equal(zxids, sorted(set(zxids)), "zxids that reader %d saw" % n)
        check(all(data == b"v%d" % version for data, version, _ in history), "data should match the version")
    # After a sync, no reader may miss an acknowledged change.
    for n in range(20):
        version = writer.set(path, b"w%d" % n).version
        for reader in readers:
            reader.sync(path)
            data, stat = reader.get(path)
            check(stat.version >= version, "stale read after sync")


@scenario("use.leader")
def leader(t):
    """Runs recipes.Election. Leaders step down by network loss, session close, or resignation."""
    admin, path = t.client_with_root(), t.root + "/election"
    relays = [t.relay() for _ in range(6)]
    clients = [t.client(relay.address, timeout=2) for relay in relays]
    terms = EventRecorder()
    stop_events = [threading.Event() for _ in clients]

    def run_candidate(n, client):
        election = client.Election(path, "c%d" % n)

        def lead():
            terms((n, election.lock.node))
            stop_events[n].wait(25)

        try:
            election.run(lead)
        except KazooException:
            pass  # The leader lost its session, and therefore its leadership.

    for n, client in enumerate(clients):
        t.spawn(run_candidate, n, client)
    leaders = []
    for exit_mode in ("expires", "closes", "resigns", "expires", "resigns"):
        n, node = terms.next("leader")
        check(admin.exists(path + "/" + node).ephemeralOwner == clients[n].client_id[0], "leader should own its znode")
        check(terms.items.empty(), "more than one leader")
        leaders.append(n)
        deletions = EventRecorder()
        admin.exists(path + "/" + node, watch=deletions)
        if exit_mode == "expires":
            relays[n].freeze()
        elif exit_mode == "closes":
            clients[n].stop()
        else:
            stop_events[n].set()
        assert_equal(deletions.next("deletion of the leader znode").type, "DELETED", "event when the leader %s" % exit_mode)
    leaders.append(terms.next("last leader")[0])
    assert_equal(sorted(leaders), list(range(len(clients))), "each client should lead once")
    for n, stop_event in enumerate(stop_events):
        relays[n].thaw()
        stop_event.set()
