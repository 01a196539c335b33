"""kazoo's mutual exclusion and synchronization recipes."""
import datetime
import threading

from kazoo.exceptions import CancelledError, LockTimeout

from harness.expect import EventRecorder, check, assert_equal, eventually, wait_for_event, assert_raises
from harness.runner import scenario


@scenario("recipes.lock")
def lock(t):
    first, second, path = t.client(), t.client(), t.root + "/lock"
    first_lock, second_lock = first.Lock(path, "first"), second.Lock(path, "second")
    assert_equal(first_lock.acquire(timeout=25), True, "acquire")
    assert_equal(second_lock.acquire(blocking=False), False, "non-blocking acquire")
    assert_raises(LockTimeout, second_lock.acquire, timeout=0.2)
    waiter = t.spawn(lambda: second_lock.acquire(timeout=25))
    eventually(lambda: first_lock.contenders() == ["first", "second"], "contender order")
    assert_equal(first_lock.release(), True, "release")
    assert_equal(waiter.result(), True, "acquire by the next contender")
    cancelled_waiter = t.spawn(lambda: assert_raises(CancelledError, first_lock.acquire))
    eventually(lambda: len(second_lock.contenders()) == 2, "second contender")
    first_lock.cancel()
    cancelled_waiter.result()
    assert_equal(second_lock.contenders(), ["second"], "contenders after cancel")
    # Closing the holder's session releases the lock.
    second.stop()
    with first.Lock(path, "third"):
        assert_equal(len(first.get_children(path)), 1, "contender count")
    assert_equal(first.get_children(path), [], "contenders after the with block")


@scenario("recipes.read-write-lock")
def read_write_lock(t):
    path = t.root + "/lock"
    readers = [t.client().ReadLock(path, "r%d" % n) for n in range(3)]
    writer, late_reader = t.client().WriteLock(path, "w"), t.client().ReadLock(path, "late")
    for reader in readers:
        assert_equal(reader.acquire(timeout=25), True, "shared read lock")
    assert_equal(writer.acquire(blocking=False), False, "write lock while readers hold the lock")
    write_job = t.spawn(lambda: writer.acquire(timeout=25))
    eventually(lambda: "w" in readers[0].contenders(), "writer queued")
    assert_equal(late_reader.acquire(blocking=False), False, "read lock behind a waiting writer")
    for reader in readers:
        reader.release()
    assert_equal(write_job.result(), True, "write lock after readers release")
    assert_equal(late_reader.acquire(blocking=False), False, "read lock while a writer holds the lock")
    read_job = t.spawn(lambda: late_reader.acquire(timeout=25))
    writer.release()
    assert_equal(read_job.result(), True, "read lock after the writer releases")


@scenario("recipes.semaphore")
def semaphore(t):
    path, clients = t.root + "/semaphore", [t.client() for _ in range(4)]
    semaphores = [client.Semaphore(path, "c%d" % n, max_leases=2) for n, client in enumerate(clients)]
    assert_equal([semaphores[n].acquire(timeout=25) for n in range(2)], [True, True], "acquire up to max_leases")
    assert_equal(semaphores[2].acquire(blocking=False), False, "acquire beyond max_leases")
    assert_raises(LockTimeout, semaphores[2].acquire, timeout=0.2)
    assert_equal(sorted(semaphores[0].lease_holders()), ["c0", "c1"], "lease holders")
    waiter = t.spawn(lambda: semaphores[2].acquire(timeout=25))
    semaphores[0].release()
    assert_equal(waiter.result(), True, "acquire after release")
    waiter = t.spawn(lambda: semaphores[3].acquire(timeout=25))
    clients[1].stop()
    assert_equal(waiter.result(), True, "acquire after a holder's session closes")
    assert_equal(sorted(semaphores[2].lease_holders()), ["c2", "c3"], "final lease holders")
    assert_raises(ValueError, clients[2].Semaphore(path, max_leases=5).acquire)


@scenario("recipes.election")
def election(t):
    path, terms = t.root + "/election", EventRecorder()
    clients = [t.client() for _ in range(3)]
    elections = [client.Election(path, "c%d" % n) for n, client in enumerate(clients)]
    stop_events = [threading.Event() for _ in clients]

    def lead(n):
        terms(n)
        stop_events[n].wait(25)

    jobs = []
    for n in range(3):
        jobs.append(t.spawn(elections[n].run, lead, n))
        eventually(lambda: len(elections[0].contenders()) == n + 1, "contender registration")
    assert_equal(elections[2].contenders(), ["c0", "c1", "c2"], "contender order")
    assert_equal(terms.next("leader"), 0, "first leader")
    elections[1].cancel()
    jobs[1].result()
    stop_events[0].set()
    assert_equal(terms.next("leader"), 2, "next leader, skipping the canceled contender")
    stop_events[2].set()
    jobs[2].result()
    assert_equal(elections[0].contenders(), [], "final state")


@scenario("recipes.barrier")
def barrier(t):
    client, path = t.client_with_root(), t.root + "/barrier"
    barrier_node = client.Barrier(path)
    assert_equal(barrier_node.wait(0.1), True, "wait without a barrier")
    barrier_node.create()
    assert_equal(t.client().Barrier(path).wait(0.2), False, "closed")
    waiters = [t.spawn(t.client().Barrier(path).wait, 25) for _ in range(3)]
    eventually(lambda: "Total watches:4" in client.command(b"wchs"), "three waiters registered")
    assert_equal(barrier_node.remove(), True, "remove")
    assert_equal([job.result() for job in waiters], [True] * 3, "all waiters released")
    assert_equal(barrier_node.remove(), False, "remove when already removed")


@scenario("recipes.double-barrier")
def double_barrier(t):
    path, count, entered, departed = t.root + "/barrier", 5, [], []
    clients = [t.client() for _ in range(count)]
    clients[0].ensure_path(path)
    leave_event = threading.Event()

    def run_member(n):
        member = clients[n].DoubleBarrier(path, count, "c%d" % n)
        member.enter()
        check(member.participating, "c%d should be participating" % n)
        entered.append(len(clients[n].get_children(path)))
        leave_event.wait(25)
        member.leave()
        departed.append(n)

    jobs = [t.spawn(run_member, n) for n in range(count - 1)]
    eventually(lambda: len(clients[0].get_children(path)) == count - 1, "all but one member joined")
    assert_equal(entered, [], "members that entered early")
    jobs.append(t.spawn(run_member, count - 1))
    eventually(lambda: len(entered) == count, "all members entered")
    assert_equal(entered, [count + 1] * count, "members and the ready node")
    assert_equal(departed, [], "members that left early")
    leave_event.set()
    t.join_all()
    assert_equal(clients[0].get_children(path), [], "final state")


@scenario("recipes.lease")
def lease(t):
    first, second, path = t.client(), t.client(), t.root + "/lease"
    now = datetime.datetime(2030, 1, 1)
    hour = datetime.timedelta(hours=1)
    try_lease = lambda client, name, hours: bool(  # noqa: E731
        client.NonBlockingLease(path, hour, identifier=name, utcnow=lambda: now + hours * hour)
    )
    assert_equal(try_lease(first, "first", 0), True, "acquire a free lease")
    assert_equal(try_lease(second, "second", 0.5), False, "acquire a held lease")
    assert_equal(try_lease(first, "first", 0.5), True, "renewal by the holder")
    assert_equal(try_lease(second, "second", 1.2), False, "acquire a renewed lease")
    assert_equal(try_lease(second, "second", 1.6), True, "acquire an expired lease")
    try_multi_lease = lambda name: bool(  # noqa: E731
        second.MultiNonBlockingLease(2, t.root + "/many", hour, identifier=name, utcnow=lambda: now)
    )
    assert_equal([try_multi_lease(name) for name in "abcab"], [True, True, False, True, True], "two leases for three clients")


@scenario("recipes.lock-lost-session")
def lock_lost_session(t):
    relay, path = t.relay(), t.root + "/lock"
    holder, other = t.client(relay.address, timeout=2), t.client()
    holder_lock, lost = holder.Lock(path, "holder"), threading.Event()
    check(holder_lock.acquire(timeout=25), "lock acquisition")
    holder.add_listener(lambda state: lost.set() if state == "LOST" else None)
    waiter = t.spawn(lambda: other.Lock(path, "other").acquire(timeout=25))
    eventually(lambda: holder_lock.contenders() == ["holder", "other"], "second contender")
    relay.freeze()
    assert_equal(waiter.result(), True, "acquire after the holder's session expires")
    relay.thaw()
    wait_for_event(lost, "LOST state on the former holder")
    assert_equal(other.Lock(path).contenders(), ["other"], "contenders after expiry")
