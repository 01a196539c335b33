"""Znodes: data, names, counters, and limits."""
import time

from kazoo.exceptions import (
    BadArgumentsError,
    BadVersionError,
    ConnectionLoss,
    NoChildrenForEphemeralsError,
    NodeExistsError,
    NoNodeError,
    NotEmptyError,
)

from harness.expect import check, assert_equal, assert_raises
from harness.runner import scenario, skip

skip("znodes.ttl-container", "kazoo does not support TTL or container nodes")
# The default jute.maxbuffer, which is the largest frame that the server accepts.
MAX_FRAME_BYTES = 0xFFFFF


@scenario("znodes.crud")
def crud(t):
    client, path = t.client_with_root(), t.root + "/näme €"
    assert_equal(client.exists(path), None, "exists before create")
    assert_equal(client.create(path, b"one"), path, "create")
    assert_raises(NodeExistsError, client.create, path)
    data, stat = client.get(path)
    assert_equal((data, stat.version), (b"one", 0), "get")
    assert_equal(client.set(path, b"two").version, 1, "set")
    assert_equal(client.set(path, b"", version=1).version, 2, "set with a version")
    assert_raises(BadVersionError, client.set, path, b"x", version=1)
    assert_equal(client.get(path)[0], b"", "empty data")
    client.create(path + "/child", None)
    check(client.get(path + "/child")[0] in (None, b""), "null data should read as empty")
    assert_equal(client.get_children(path), ["child"], "children")
    assert_equal(client.get_children(path, include_data=True)[1].numChildren, 1, "children and stat")
    assert_raises(NotEmptyError, client.delete, path)
    assert_raises(BadVersionError, client.delete, path + "/child", version=3)
    assert_equal(client.delete(path + "/child", version=0), True, "delete with a version")
    assert_equal(client.delete(path), True, "delete")
    for operation in (client.get, client.get_children, client.delete, client.get_acls):
        assert_raises(NoNodeError, operation, path)
    assert_raises(NoNodeError, client.set, path, b"")
    assert_raises(NoNodeError, client.create, t.root + "/no/parent")
    assert_equal(client.create(t.root + "/a/b/c", makepath=True), t.root + "/a/b/c", "makepath")
    client.delete(t.root + "/a", recursive=True)
    assert_equal(client.get_children(t.root), [], "children after recursive delete")


@scenario("znodes.create-modes")
def create_modes(t):
    client = t.client_with_root()
    session_id = client.client_id[0]
    for ephemeral in (False, True):
        for sequence in (False, True):
            message = "ephemeral=%s sequence=%s" % (ephemeral, sequence)
            path = "%s/%s%s-" % (t.root, "e" if ephemeral else "p", "s" if sequence else "")
            created, stat = client.create(path, b"x", ephemeral=ephemeral, sequence=sequence, include_data=True)
            assert_equal(created[: len(path)], path, message)
            assert_equal(len(created) - len(path), 10 if sequence else 0, message + ": suffix length")
            assert_equal(stat, client.exists(created), message + ": returned stat")
            assert_equal(stat.ephemeralOwner, session_id if ephemeral else 0, message + ": owner")
            if ephemeral:
                assert_raises(NoChildrenForEphemeralsError, client.create, created + "/child")
            else:
                assert_equal(client.create(created + "/child"), created + "/child", message + ": create child")


@scenario("znodes.sequence")
def sequence(t):
    client = t.client_with_root()

    def create_sequential(prefix):
        path = client.create(t.root + "/" + prefix, sequence=True)
        return path, int(path[-10:])

    first, first_number = create_sequential("a-")
    assert_equal(first_number, 0, "first sequence number")
    assert_equal(create_sequential("b-")[1], 1, "prefixes share the parent's counter")
    client.delete(first)
    # The sequence counter counts only creations, whereas the cversion in a Stat also counts deletions.
    assert_equal(create_sequential("a-")[1], 2, "sequence number after delete")
    client.create(t.root + "/plain")
    assert_equal(create_sequential("")[1], 4, "sequence number after a non-sequential create")
    assert_equal(client.exists(t.root).cversion, 6, "cversion")
    assert_equal(client.create(t.root + "/plain/", sequence=True), t.root + "/plain/0000000000", "sequence number under another parent")

    contended = t.root + "/contended"
    client.create(contended)
    clients = [t.client() for _ in range(6)]
    results = [[worker.create_async(contended + "/n-", sequence=True) for _ in range(50)] for worker in clients]
    numbers = [[int(result.get(timeout=25)[-10:]) for result in batch] for batch in results]
    check(all(batch == sorted(batch) for batch in numbers), "sequence numbers should increase for each client: %r" % numbers)
    assert_equal(sorted(sum(numbers, [])), list(range(300)), "sequence numbers across clients")


@scenario("znodes.stat")
def stat(t):
    client, path = t.client_with_root(), t.root + "/node"
    client.create(path, b"12345")
    initial = client.exists(path)
    assert_equal(initial.czxid, initial.mzxid, "czxid and mzxid of a new node")
    assert_equal(initial.pzxid, initial.czxid, "pzxid of a new node")
    assert_equal((initial.version, initial.cversion, initial.aversion), (0, 0, 0), "versions of a new node")
    assert_equal((initial.dataLength, initial.numChildren, initial.ephemeralOwner), (5, 0, 0), "lengths of a new node")
    check(abs(initial.ctime / 1000 - time.time()) < 60, "ctime should be close to now: %s" % initial.ctime)
    assert_equal((initial.mtime, initial.creation_transaction_id), (initial.ctime, initial.czxid), "mtime and creation_transaction_id")
    updated = client.set(path, b"")
    assert_equal(updated, client.exists(path), "stat returned by set")
    check(updated.mzxid > initial.mzxid, "mzxid should increase")
    assert_equal((updated.czxid, updated.ctime, updated.pzxid), (initial.czxid, initial.ctime, initial.czxid), "fields unchanged by set")
    assert_equal((updated.version, updated.dataLength), (1, 0), "fields changed by set")
    client.create(path + "/child")
    parent, child = client.exists(path), client.exists(path + "/child")
    assert_equal((parent.pzxid, parent.cversion, parent.numChildren), (child.czxid, 1, 1), "parent stat after child create")
    assert_equal((parent.mzxid, parent.version), (updated.mzxid, 1), "parent mzxid and version after child create")
    client.set(path + "/child", b"x")
    assert_equal(client.exists(path), parent, "parent stat after child set")
    client.delete(path + "/child")
    after = client.exists(path)
    check(after.pzxid > parent.pzxid, "pzxid should increase after child delete")
    assert_equal((after.cversion, after.numChildren), (2, 0), "cversion and numChildren after child delete")
    acls = client.get_acls(path)[0]
    assert_equal(client.set_acls(path, acls).aversion, 1, "aversion")


@scenario("znodes.bad-paths")
def bad_paths(t):
    client = t.client_with_root()
    for path in (t.root + "/..", t.root + "/./a", "../x"):
        assert_raises(ValueError, client.create, path)
    for name in ("\0", "a\0b", "\x01", "a\x1fb", "\x7f", "\x85", "\ud7ff\ue000", "\uf8ff", "\ufff0"):
        assert_raises(BadArgumentsError, client.create, t.root + "/" + name)
    for name in (" ", "a b", "...", ".a", "a.", "..a", "\u4e2d\u6587", "\uffef"):
        path = t.root + "/" + name
        assert_equal(client.create(path), path, "create with a valid path")
    assert_raises(NodeExistsError, client.create, "/")
    assert_raises(BadArgumentsError, client.delete, "/")
    assert_raises(BadArgumentsError, client.delete, "/zookeeper")
    assert_raises(NoNodeError, client.get, t.root + "/\0")
    # kazoo normalizes these paths on the client side.
    assert_equal(client.create(t.root + "//twice/"), t.root + "/twice", "path with redundant slashes")
    assert_equal(client.create(t.root.lstrip("/") + "/relative"), t.root + "/relative", "path without a leading slash")


@scenario("znodes.big-data")
def big_data(t):
    client, path = t.client_with_root(), t.root + "/big"
    client.create(path, b"")
    # Besides path and data, a setData frame contains the xid, opcode, two lengths, and version.
    max_data_bytes = MAX_FRAME_BYTES - 20 - len(path)
    data = bytes(range(256)) * 4096
    client.set(path, data[:max_data_bytes])
    assert_equal(client.get(path)[0] == data[:max_data_bytes], True, "maximum-size data should round-trip")
    session_id = client.client_id[0]
    assert_raises(ConnectionLoss, client.set, path, data[: max_data_bytes + 1])
    stat = client.retry(client.exists, path)
    assert_equal((stat.version, stat.dataLength), (1, max_data_bytes), "oversized write should not be applied")
    assert_equal(client.client_id[0], session_id, "session ID after reconnect")


@scenario("znodes.many-children")
def many_children(t):
    client = t.client_with_root()
    count, batch_size, prefix = 24000, 1000, "a-name-that-makes-the-answer-longer-than-a-megabyte-"
    names = ["%s%05d" % (prefix, n) for n in range(count)]
    pending = [client.create_async(t.root + "/" + name) for name in names[:4000]]
    for offset in range(4000, count, batch_size):
        with client.transaction() as transaction:
            for name in names[offset : offset + batch_size]:
                transaction.create(t.root + "/" + name)
    for result in pending:
        result.get(timeout=25)
    children, stat = client.get_children(t.root, include_data=True)
    check(sorted(children) == names, "children should match the created names: %d of %d" % (len(set(children) & set(names)), count))
    assert_equal((stat.numChildren, stat.cversion), (count, count), "child count")
    for offset in range(0, count, batch_size):
        with client.transaction() as transaction:
            for name in names[offset : offset + batch_size]:
                transaction.delete(t.root + "/" + name)
    stat = client.exists(t.root)
    assert_equal((stat.numChildren, stat.cversion), (0, 2 * count), "stat after deleting all children")
