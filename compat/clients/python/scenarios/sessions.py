"""Sessions: ephemeral ownership, termination, and survival across reconnects and server restarts."""
from kazoo.client import KazooState
from kazoo.exceptions import ConnectionClosedError, ConnectionLoss, SessionExpiredError
from kazoo.protocol.states import EventType

from harness.expect import EventRecorder, check, assert_equal, eventually, assert_raises
from harness.runner import scenario


@scenario("sessions.ephemerals")
def ephemerals(t):
    relay = t.relay()
    watcher, owner = t.client_with_root(), t.client(relay.address)
    path = t.root + "/ephemeral"
    owner.create(path, b"mine", ephemeral=True)
    assert_equal(watcher.exists(path).ephemeralOwner, owner.client_id[0], "ephemeral owner")
    events, states = EventRecorder(), EventRecorder()
    watcher.exists(path, watch=events)
    session_id = owner.client_id[0]
    owner.add_listener(states)
    relay.drop_connections()
    assert_equal([states.next(), states.next()], [KazooState.SUSPENDED, KazooState.CONNECTED], "states across a reconnect")
    assert_equal(owner.client_id[0], session_id, "session ID after reconnect")
    assert_equal(owner.get(path)[0], b"mine", "data after reconnect")
    # The sync response follows all earlier events, so any event would have arrived by then.
    watcher.sync(path)
    events.assert_empty()
    watcher.set(path, b"others may write it")
    assert_equal(events.next().type, EventType.CHANGED, "event after set")
    watcher.exists(path, watch=events)
    owner.stop()
    assert_equal(events.next().type, EventType.DELETED, "event after session close")
    assert_equal(watcher.get_children(t.root), [], "remaining children")


@scenario("sessions.expiry")
def expiry(t):
    relay = t.relay()
    watcher, partitioned = t.client_with_root(), t.client(relay.address, timeout=3)
    names = ["n%d" % n for n in range(20)]
    for name in names:
        partitioned.create(t.root + "/" + name, ephemeral=True)
    partitioned.create(t.root + "/stays")
    old_session = partitioned.client_id[0]
    deletions, states = EventRecorder(), EventRecorder()
    watcher.exists(t.root + "/n0", watch=deletions)
    partitioned.add_listener(states)
    relay.freeze()
    assert_equal(deletions.next("deletion on expiry").type, EventType.DELETED, "event after session expiry")
    watcher.sync(t.root)
    assert_equal(watcher.get_children(t.root), ["stays"], "only ephemerals should be deleted")
    assert_equal(states.next("state"), KazooState.SUSPENDED, "state while partitioned")
    relay.thaw()
    states.wait_for(lambda state: state == KazooState.LOST, "session loss")
    assert_equal(states.next("state"), KazooState.CONNECTED, "state with a new session")
    check(partitioned.client_id[0] != old_session, "new session should have a different ID")
    partitioned.create(t.root + "/n0", ephemeral=True)
    assert_equal(watcher.exists(t.root + "/n0").ephemeralOwner, partitioned.client_id[0], "new ephemeral owner")


@scenario("sessions.timeouts")
def timeouts(t):
    # The server clamps the requested timeout to its minimum and maximum. Pings keep a session alive beyond
    # its timeout.
    for requested, negotiated in ((0.1, 1000), (5, 5000), (300, 60000)):
        client = t.client(timeout=requested)
        dump = client.command(b"cons")
        line = [entry for entry in dump.splitlines() if "sid=0x%x," % client.client_id[0] in entry]
        check(line and "to=%d," % negotiated in line[0], "requested %s s, expected %s ms: %s" % (requested, negotiated, line))


@scenario("sessions.take-over")
def take_over(t):
    # Freeze the first client's network so that it cannot reconnect and reclaim the session.
    relay = t.relay()
    t.client_with_root()
    first = t.client(relay.address)
    path = t.root + "/ephemeral"
    first.create(path, ephemeral=True)
    session_id, password = first.client_id
    states = EventRecorder()
    first.add_listener(states)
    relay.freeze()
    second = t.client(client_id=(session_id, password))
    assert_equal(second.client_id, (session_id, password), "session ID after takeover")
    assert_equal(states.next("state"), KazooState.SUSPENDED, "state of the first client")
    assert_equal(second.exists(path).ephemeralOwner, session_id, "ephemeral owner after takeover")
    # The server rejects a wrong session password, and kazoo requests a new session.
    other = t.client()
    session_id, password = other.client_id
    wrong_password = t.client(client_id=(session_id, bytes(16)))
    check(wrong_password.client_id[0] != session_id, "a wrong password must not open the session")


@scenario("sessions.close")
def close(t):
    watcher, client = t.client_with_root(), t.client()
    path = t.root + "/ephemeral"
    client.create(path, ephemeral=True)
    events, states = EventRecorder(), EventRecorder()
    watcher.exists(path, watch=events)
    old_session = client.client_id
    client.add_listener(states)
    client.stop()
    assert_equal(events.next().type, EventType.DELETED, "event after session close")
    assert_equal(states.next("state"), KazooState.LOST, "session state")
    assert_raises(ConnectionClosedError, client.get, t.root)
    resumed = t.client(client_id=old_session)
    check(resumed.client_id[0] != old_session[0], "a closed session must not be resumed")
    client.start(25)
    check(client.client_id[0] != old_session[0], "a restarted client should get a new session")
    before = client.client_id[0]
    client.restart()
    check(client.client_id[0] != before, "restart should close the session")
    assert_equal(client.get_children(t.root), [], "children after restart")


@scenario("sessions.reconnect-restart")
def reconnect_restart(t):
    server = t.start_server()
    # List the server several times to shorten the connect timeout, because a server that is starting may not
    # respond.
    hosts = ",".join([server.address] * 4)
    client, path = t.client(hosts), t.root + "/node"
    client.ensure_path(t.root)
    client.create(path, b"0")
    client.create(t.root + "/ephemeral", b"mine", ephemeral=True)
    values, children, states, dropped = EventRecorder(), EventRecorder(), EventRecorder(), EventRecorder()
    client.DataWatch(path, lambda data, stat: values(data))
    client.ChildrenWatch(t.root, lambda names: children(sorted(names)))
    assert_equal(values.next(), b"0", "initial data")
    assert_equal(children.next(), ["ephemeral", "node"], "initial children")
    client.get(path, watch=dropped)
    client.add_listener(states)
    session_id = client.client_id[0]
    for iteration in range(1, 3):
        server.kill()
        assert_equal(states.next("state"), KazooState.SUSPENDED, "state while the server is down")
        server.start()
        assert_equal(states.next("state"), KazooState.CONNECTED, "state after server restart")
        assert_equal(client.client_id[0], session_id, "session ID")
        assert_equal(client.get(t.root + "/ephemeral")[0], b"mine", "ephemeral data")
        client.set(path, b"%d" % iteration)
        assert_equal(values.wait_for(lambda data: data == b"%d" % iteration, "data"), b"%d" % iteration, "data watch after restart")
        client.create("%s/r%d" % (t.root, iteration))
        children.wait_for(lambda names: "r%d" % iteration in names, "child watch after restart")
    # kazoo does not restore plain watches after reconnecting. It notifies them of the connection loss.
    assert_equal(dropped.next().type, EventType.NONE, "event for a one-time watch")
    client.stop()
    other = t.client(hosts)
    assert_equal(other.exists(t.root + "/ephemeral"), None, "ephemeral after session close")
    assert_equal(sorted(other.get_children(t.root)), ["node", "r1", "r2"], "remaining children")


@scenario("sessions.expiry-over-restart")
def expiry_over_restart(t):
    server = t.start_server()
    relay, path = t.relay(server), "/ephemeral"
    client = t.client(relay.address, timeout=3)
    client.create(path, ephemeral=True)
    # The owner never reconnects, so the restarted server must restore the session and then expire it.
    relay.freeze()
    server.kill()
    server.start()
    watcher, events = t.client(server.address), EventRecorder()
    if watcher.exists(path, watch=events) is not None:
        assert_equal(events.next("deletion on expiry").type, EventType.DELETED, "event after session expiry")
    assert_equal(watcher.exists(path), None, "ephemeral of an expired session")


@scenario("client.states")
def states(t):
    relay = t.relay()
    client = t.create_client(relay.address, timeout=3)
    recorder = EventRecorder()
    client.add_listener(recorder)
    client.start(25)
    assert_equal(recorder.next("state"), KazooState.CONNECTED, "initial state")
    client.ensure_path(t.root)
    relay.freeze()
    pending = client.get_async(t.root)
    assert_equal(recorder.next("state"), KazooState.SUSPENDED, "frozen")
    assert_raises(ConnectionLoss, pending.get, timeout=25)
    assert_equal(client.connected, False, "connected while suspended")
    session_id = client._session_id
    watcher, deletions = t.client(), EventRecorder()
    # The session expires while the network is down. The client finds out when it reconnects.
    eventually(lambda: "0x%x" % session_id not in watcher.command(b"dump"), "session expiry")
    queued = client.get_async(t.root)
    relay.thaw()
    assert_equal(recorder.next("state"), KazooState.LOST, "state after session expiry")
    assert_equal(recorder.next("state"), KazooState.CONNECTED, "state with a new session")
    try:
        queued.get(timeout=25)
        check(False, "request from the expired session must fail")
    except (SessionExpiredError, ConnectionLoss):
        pass
    assert_equal(client.get(t.root)[0], b"", "get with the new session")
    client.stop()
    assert_equal(recorder.next("state"), KazooState.LOST, "final state")
    deletions.assert_empty()
