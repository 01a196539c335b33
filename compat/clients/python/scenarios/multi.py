"""Multi transactions: atomicity and per-operation results."""
from kazoo.exceptions import (
    BadArgumentsError,
    BadVersionError,
    InvalidACLError,
    NoAuthError,
    NoChildrenForEphemeralsError,
    NodeExistsError,
    NoNodeError,
    NotEmptyError,
    RolledBackError,
    RuntimeInconsistency,
)
from kazoo.security import make_digest_acl

from harness.expect import EventRecorder, check, assert_equal, assert_raises
from harness.runner import scenario, skip

skip("multi.read", "kazoo 2.11.0 does not support read-only multi")


@scenario("multi.success")
def success(t):
    client, other = t.client_with_root(), t.client()
    path = t.root + "/node"
    transaction = client.transaction()
    transaction.create(path, b"one")
    transaction.check(path, 0)
    transaction.set_data(path, b"two", version=0)
    transaction.check(path, 1)
    transaction.create(path + "/e-", ephemeral=True, sequence=True)
    transaction.create(path + "/s-", sequence=True)
    transaction.delete(path + "/s-0000000001")
    results = transaction.commit()
    assert_equal(results[:2], [path, True], "create and check")
    stat = results[2]
    assert_equal((stat.version, stat.dataLength, stat.czxid), (1, 3, stat.mzxid), "setData stat")
    assert_equal(results[3:], [True, path + "/e-0000000000", path + "/s-0000000001", True], "remaining results")
    assert_equal(client.get(path)[0], b"two", "data")
    child = client.exists(path + "/e-0000000000")
    assert_equal((child.czxid, child.ephemeralOwner), (stat.mzxid, client.client_id[0]), "operations should share one zxid and the session should own the ephemeral")
    events = EventRecorder()
    other.get(path, watch=events)
    other.get_children(path, watch=events)
    with client.transaction() as transaction:
        transaction.delete(path + "/e-0000000000")
        transaction.delete(path)
    assert_equal([events.next().type for _ in range(2)], ["CHILD", "DELETED"], "event order")
    assert_equal(client.transaction().commit(), [], "empty transaction")
    assert_raises(ValueError, transaction.commit)


def assert_multi_fails(client, failed_index, error, *operations):
    """Runs the operations between two writes, and asserts that the one at `failed_index` fails with `error`."""
    root, before = client.scenario_root, client.exists(client.scenario_root)
    transaction = client.transaction()
    transaction.create(root + "/never", b"", ephemeral=True)
    for operation in operations:
        operation(transaction)
    transaction.set_data(root, b"never")
    kinds = [type(result) for result in transaction.commit()]
    remaining = len(operations) - failed_index
    expected = [RolledBackError] * (failed_index + 1) + [error] + [RuntimeInconsistency] * remaining
    assert_equal([kind.__name__ for kind in kinds], [kind.__name__ for kind in expected], "results for %s" % error.__name__)
    assert_equal(client.exists(root), before, "root stat after %s" % error.__name__)
    assert_equal(client.exists(root + "/never"), None, "rolled-back create after %s" % error.__name__)


@scenario("multi.failures")
def failures(t):
    client, owner = t.client_with_root(), t.client()
    client.scenario_root = t.root
    owner.add_auth("digest", "ann:secret")
    private, non_empty, ephemeral = t.root + "/private", t.root + "/full", t.root + "/ephemeral"
    owner.create(private, acl=[make_digest_acl("ann", "secret", all=True)])
    client.create(non_empty + "/child", makepath=True)
    client.create(ephemeral, ephemeral=True)
    missing = t.root + "/missing"
    for operation in ("delete", "set_data", "check", "create"):
        extra = {"set_data": (b"",), "check": (0,)}.get(operation, ())
        path = missing + "/child" if operation == "create" else missing
        assert_multi_fails(client, 0, NoNodeError, lambda tx: getattr(tx, operation)(path, *extra))
    assert_multi_fails(client, 0, BadVersionError, lambda tx: tx.check(non_empty, 7))
    assert_multi_fails(client, 0, BadVersionError, lambda tx: tx.set_data(non_empty, b"", 7))
    assert_multi_fails(client, 0, BadVersionError, lambda tx: tx.delete(non_empty + "/child", 7))
    assert_multi_fails(client, 0, NodeExistsError, lambda tx: tx.create(non_empty))
    assert_multi_fails(client, 1, NodeExistsError, lambda tx: tx.create(missing), lambda tx: tx.create(missing))
    assert_multi_fails(client, 0, NotEmptyError, lambda tx: tx.delete(non_empty))
    assert_multi_fails(client, 2, NotEmptyError, lambda tx: tx.set_data(non_empty, b""), lambda tx: tx.check(non_empty, 1), lambda tx: tx.delete(non_empty))
    assert_multi_fails(client, 0, NoChildrenForEphemeralsError, lambda tx: tx.create(ephemeral + "/child"))
    assert_multi_fails(client, 0, NoAuthError, lambda tx: tx.set_data(private, b""))
    assert_multi_fails(client, 1, NoAuthError, lambda tx: tx.check(non_empty, 0), lambda tx: tx.create(private + "/child"))
    assert_multi_fails(client, 0, NoAuthError, lambda tx: tx.check(private, 0), lambda tx: tx.delete(missing))
    assert_multi_fails(client, 0, InvalidACLError, lambda tx: tx.create(missing, acl=invalid_acl()))
    assert_multi_fails(client, 0, BadArgumentsError, lambda tx: tx.create(t.root + "/\0"))
    assert_equal(client.get(non_empty)[1].version, 0, "version after failed transactions")
    check(client.exists(non_empty + "/child"), "child should survive failed transactions")
    # Sequence numbers from a failed transaction are reused.
    created = client.create(non_empty + "/s-", sequence=True)
    assert_equal(created, non_empty + "/s-0000000001", "next sequence number")


def invalid_acl():
    acl = make_digest_acl("a", "b", all=True)
    return [acl._replace(id=acl.id._replace(scheme="nonsense"))]
