"""kazoo client features: chroot, asynchronous calls, retries, and four-letter commands."""
import threading

from kazoo.exceptions import ConnectionClosedError, ConnectionLoss, NoNodeError
from kazoo.protocol.states import EventType
from kazoo.retry import KazooRetry, RetryFailedError
from kazoo.security import make_digest_acl

from harness.expect import EventRecorder, check, assert_equal, wait_for_event, assert_raises
from harness.runner import scenario
from harness.server import find_free_port


@scenario("client.chroot")
def chroot(t):
    outer = t.client_with_root()
    inner = t.client(t.server.address + t.root)
    assert_equal(inner.create("/a/b", b"x", makepath=True), "/a/b", "path inside the chroot")
    assert_equal(inner.create("/a/s-", sequence=True), "/a/s-0000000001", "sequential znode path")
    assert_equal(outer.get(t.root + "/a/b")[0], b"x", "data read from outside the chroot")
    events = EventRecorder()
    inner.get("/a/b", watch=events)
    inner.get_children("/", watch=events)
    outer.set(t.root + "/a/b", b"y")
    assert_equal((events.next().path, inner.sync("/a")), ("/a/b", "/a"), "event and sync paths")
    outer.create(t.root + "/c")
    assert_equal(events.next().path, "/", "event path for the chroot znode")
    transaction = inner.transaction()
    transaction.create("/d")
    transaction.delete("/c")
    assert_equal(transaction.commit(), ["/d", True], "paths in a transaction")
    assert_equal(sorted(inner.get_children("/")), ["a", "d"], "children of the chroot")
    with inner.Lock("/lock"):
        assert_equal(len(outer.get_children(t.root + "/lock")), 1, "lock recipe inside the chroot")


@scenario("client.async")
def async_calls(t):
    client = t.client_with_root()
    order, done = [], threading.Event()
    path = t.root + "/node"

    def record(name):
        return lambda result: order.append((name, result.successful()))

    # Pipelined requests: responses arrive in request order, and reads see earlier writes. (kazoo completes a
    # create later than the server does, because it chains an internal callback.)
    created = client.create_async(path, b"0")
    client.set_async(path, b"1").rawlink(record("set"))
    get_result = client.get_async(path)
    get_result.rawlink(record("get"))
    client.exists_async(t.root + "/no").rawlink(record("exists"))
    client.get_children_async(t.root).rawlink(record("children"))
    client.get_acls_async(path).rawlink(record("acls"))
    client.set_async(path, b"x", 9).rawlink(record("bad version"))
    client.delete_async(path).rawlink(record("delete"))
    missing = client.get_async(path)
    missing.rawlink(record("get again"))
    client.sync_async(path).rawlink(lambda result: done.set())
    wait_for_event(done, "last response")
    failed = ("bad version", "get again")
    assert_equal(created.get(timeout=25), path, "created path")
    names = ["set", "get", "exists", "children", "acls", "bad version", "delete", "get again"]
    assert_equal(order, [(name, name not in failed) for name in names], "responses")
    assert_equal(get_result.get()[0], b"1", "data returned by get")
    assert_raises(NoNodeError, missing.get)
    results = [client.create_async(t.root + "/n%d" % n) for n in range(3000)]
    zxids = [client.exists(result.get(timeout=25)).czxid for result in results[::100]]
    assert_equal(zxids, sorted(zxids), "zxid order of pipelined requests")


@scenario("client.retry-restart")
def retry_restart(t):
    """Writers use KazooRetry across three server crashes. No acknowledged write may be lost."""
    server = t.start_server()
    hosts = ",".join([server.address] * 4)
    clients = [t.client(hosts) for _ in range(4)]
    clients[0].ensure_path(t.root)
    stop = threading.Event()
    written = [0] * len(clients)

    def write(n, client):
        path = "%s/n%d" % (t.root, n)
        client.retry(client.ensure_path, path)
        retry = KazooRetry(max_tries=-1, delay=0.05, max_delay=0.3, deadline=20)
        while not stop.is_set():
            retry(client.set, path, b"%d" % (written[n] + 1))
            written[n] += 1
            progress[n].set()

    progress = [threading.Event() for _ in clients]
    jobs = [t.spawn(write, n, client) for n, client in enumerate(clients)]
    sessions = [client.client_id for client in clients]
    for _ in range(3):
        for event in progress:
            wait_for_event(event, "write after restart")
        server.kill()
        server.start()
        for event in progress:
            event.clear()
    for event in progress:
        wait_for_event(event, "write after the last restart")
    stop.set()
    for job in jobs:
        job.result()
    assert_equal([client.client_id for client in clients], sessions, "session IDs")
    reader = t.client(hosts)
    for n, last in enumerate(written):
        assert_equal(reader.get("%s/n%d" % (t.root, n))[0], b"%d" % last, "last acknowledged write")


@scenario("client.retry-limits")
def retry_limits(t):
    client = t.client()
    assert_equal(client.retry(client.exists, "/"), client.exists("/"), "result returned by retry")
    assert_raises(NoNodeError, client.retry, client.get, t.root)
    unreachable = t.create_client("127.0.0.1:%d" % find_free_port(), connection_retry=dict(max_tries=3, delay=0.01))
    assert_raises(unreachable.handler.timeout_exception, unreachable.start, 1)
    assert_raises(ConnectionClosedError, unreachable.get, "/")
    calls = []

    def always_fail():
        calls.append(1)
        raise ConnectionLoss()

    assert_raises(RetryFailedError, KazooRetry(max_tries=4, delay=0.01), always_fail)
    assert_equal(len(calls), 4, "attempts")


@scenario("client.defaults")
def defaults(t):
    acl = [make_digest_acl("ann", "secret", all=True)]
    client = t.client(default_acl=acl, auth_data=[("digest", "ann:secret")])
    client.ensure_path(t.root)
    assert_equal(client.get_acls(t.root)[0], acl, "default ACL in ensure_path")
    with client.transaction() as transaction:
        transaction.create(t.root + "/a")
    assert_equal(client.get_acls(t.root + "/a")[0], acl, "default ACL in a transaction")
    reader = t.client(read_only=True)
    assert_equal(reader.client_state, "CONNECTED", "state of a client that allows read-only mode")


@scenario("client.words")
def four_letter_words(t):
    client = t.client()
    assert_equal(client.command(b"ruok"), "imok", "ruok")
    assert_equal(client.server_version()[:2], (3, 9), "version")
    check("Mode: standalone" in client.command(b"srvr"), "srvr")
    check("zk_znode_count" in client.command(b"mntr"), "mntr")
    check("0x%x" % client.client_id[0] in client.command(b"cons"), "cons")
    events = EventRecorder()
    client.exists(t.root, watch=events)
    check(t.root in client.command(b"wchp"), "wchp")
    client.create(t.root)
    assert_equal(events.next().type, EventType.CREATED, "event for the watch listed by wchp")
    check(t.root not in client.command(b"wchp"), "wchp after the watch fired")


@scenario("client.hosts")
def hosts(t):
    """Unreachable addresses are skipped. set_hosts takes effect at the next connection loss."""
    first, second = t.relay(), t.relay()
    client = t.create_client("127.0.0.1:%d,%s,127.0.0.1:%d" % (find_free_port(), first.address, find_free_port()))
    client.start(25)
    client.ensure_path(t.root)
    session_id, states = client.client_id[0], EventRecorder()
    client.add_listener(states)
    client.set_hosts(second.address)
    assert_equal(client.exists(t.root).version, 0, "request on the existing connection")
    first.close()
    assert_equal([states.next("state"), states.next("state")], ["SUSPENDED", "CONNECTED"], "states")
    assert_equal((client.client_id[0], client.exists(t.root).version), (session_id, 0), "session on the new address")


@scenario("sessions.ahead")
def client_ahead_of_server(t):
    """A server rejects a client that has seen a newer zxid, which would otherwise read older state."""
    stale_server, relay = t.start_server(), t.relay()
    client = t.client_with_root(relay.address)
    for n in range(50):
        client.set(t.root, b"%d" % n)
    states = EventRecorder()
    client.add_listener(states)
    client.set_hosts("%s,%s" % (stale_server.address, relay.address), randomize_hosts=False)
    for _ in range(3):
        relay.drop_connections()
        assert_equal([states.next("state"), states.next("state")], ["SUSPENDED", "CONNECTED"], "states")
        assert_equal(client.get(t.root)[0], b"49", "data from the up-to-date server")
