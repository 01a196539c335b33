"""ACLs and authentication schemes."""
from kazoo.exceptions import (
    AuthFailedError,
    BadVersionError,
    ConnectionClosedError,
    InvalidACLError,
    NoAuthError,
    NoNodeError,
    ReconfigDisabledError,
)
from kazoo.handlers.threading import KazooTimeoutError
from kazoo.security import ACL, CREATOR_ALL_ACL, OPEN_ACL_UNSAFE, READ_ACL_UNSAFE, Id, Permissions, make_acl, make_digest_acl

from harness.expect import EventRecorder, check, assert_equal, eventually, assert_raises
from harness.runner import scenario
from harness.secured import FIXTURES


@scenario("acl.digest")
def digest(t):
    owner, other, path = t.client_with_root(), t.client(), t.root + "/node"
    acl = [make_digest_acl("ann", "sécret", all=True)]
    owner.create(path, b"private", acl=acl)
    assert_raises(NoAuthError, owner.get, path)
    assert_equal(owner.add_auth("digest", "ann:sécret"), True, "add_auth")
    assert_equal(owner.get(path)[0], b"private", "get as the owner")
    assert_equal(owner.get_acls(path)[0], acl, "stored ACL")
    assert_raises(NoAuthError, other.get, path)
    other.add_auth("digest", "ann:wrong")
    assert_raises(NoAuthError, other.get, path)
    other.add_auth("digest", "ann:sécret")
    assert_equal(other.get(path)[0], b"private", "get with the correct password")
    # The `auth` scheme expands to all of the client's authenticated identities.
    own_path = t.root + "/mine"
    other.create(own_path, acl=CREATOR_ALL_ACL)
    ids = sorted(entry.id.id.split(":")[0] + ":" + str(entry.perms) for entry in other.get_acls(own_path)[0])
    assert_equal(ids, ["ann:31", "ann:31"], "expanded auth ACL")
    assert_raises(InvalidACLError, t.client().create, t.root + "/x", acl=CREATOR_ALL_ACL)
    # The credentials still apply after the session reconnects.
    relay = t.relay()
    reconnecting, states = t.client(relay.address, auth_data=[("digest", "ann:sécret")]), EventRecorder()
    reconnecting.add_listener(states)
    relay.drop_connections()
    states.wait_for(lambda state: state == "CONNECTED", "connection")
    assert_equal(reconnecting.get(path)[0], b"private", "get after reconnect")


@scenario("acl.ip-world")
def ip_world(t):
    client = t.client_with_root()
    for n, (acl, allowed) in enumerate(
        (
            (make_acl("ip", "127.0.0.1", all=True), True),
            (make_acl("ip", "127.0.0.0/8", read=True), True),
            (make_acl("ip", "10.1.2.3", all=True), False),
            (make_acl("ip", "10.0.0.0/8", all=True), False),
            (make_acl("world", "anyone", read=True), True),
            (make_acl("world", "anyone", write=True), False),
        )
    ):
        path = "%s/n%d" % (t.root, n)
        client.create(path, b"x", acl=[acl])
        if allowed:
            assert_equal(client.get(path)[0], b"x", "allowed by %r" % (acl,))
        else:
            assert_raises(NoAuthError, client.get, path)
    for scheme, name in (("ip", "nonsense"), ("ip", "127.0.0.1/64"), ("world", "someone"), ("nonsense", "x"), ("digest", "no-colon")):
        assert_raises(InvalidACLError, client.create, t.root + "/bad", acl=[make_acl(scheme, name, all=True)])
    assert_raises(InvalidACLError, client.set_acls, t.root, [])


@scenario("acl.noauth")
def noauth(t):
    """Checks that each permission allows its operations and that no other permission does."""
    owner, client = t.client_with_root(), t.client()
    owner.add_auth("digest", "ann:secret")
    operations = {
        "read": lambda path: (client.get(path), client.get_children(path), client.exists(path)),
        "write": lambda path: client.set(path, b""),
        "create": lambda path: client.create(path + "/new"),
        "delete": lambda path: client.delete(path + "/child"),
        "admin": lambda path: client.set_acls(path, OPEN_ACL_UNSAFE),
    }
    for granted in operations:
        for permission, operation in operations.items():
            path = "%s/%s-%s" % (t.root, granted, permission)
            owner.create(path)
            owner.create(path + "/child")
            owner.set_acls(path, [make_digest_acl("ann", "secret", all=True), make_acl("world", "anyone", **{granted: True})])
            if permission == granted:
                operation(path)
            else:
                assert_raises(NoAuthError, operation, path)
    restricted = t.root + "/closed"
    owner.create(restricted, acl=[make_digest_acl("ann", "secret", all=True)])
    assert_raises(NoAuthError, client.get_acls, restricted)
    assert_raises(NoAuthError, client.get_children, restricted)
    assert_raises(NoAuthError, client.exists, restricted)
    # The server checks permissions first, then existence, then the version.
    assert_raises(NoAuthError, client.create, restricted + "/child")
    assert_raises(NoAuthError, client.delete, restricted + "/missing")
    assert_raises(NoAuthError, client.set, restricted, b"", version=7)
    assert_raises(NoNodeError, client.create, restricted + "/missing/child")
    stat = owner.set_acls(restricted, READ_ACL_UNSAFE, version=0)
    assert_equal(stat.aversion, 1, "aversion")
    assert_raises(NoAuthError, owner.set_acls, restricted, OPEN_ACL_UNSAFE)
    assert_equal(client.get_acls(restricted)[0], READ_ACL_UNSAFE, "getACL with READ permission")
    versioned = t.root + "/again"
    owner.create(versioned)
    assert_raises(BadVersionError, owner.set_acls, versioned, READ_ACL_UNSAFE, version=5)


@scenario("acl.masked")
def masked(t):
    # A reader without ADMIN can see the ACL entries, but not the password hashes.
    owner, reader, path = t.client_with_root(), t.client(), t.root + "/node"
    owner.add_auth("digest", "ann:secret")
    acl = [make_digest_acl("ann", "secret", all=True), make_acl("world", "anyone", read=True)]
    owner.create(path, acl=acl)
    assert_equal(owner.get_acls(path)[0], acl, "ACL visible to the owner")
    visible_acl = reader.get_acls(path)[0]
    assert_equal(visible_acl[0], ACL(Permissions.ALL, Id("digest", "ann:x")), "ACL visible to a reader")


@scenario("auth.unknown-scheme")
def unknown_scheme(t):
    client, states = t.client(), EventRecorder()
    client.add_listener(states)
    assert_raises(AuthFailedError, client.add_auth, "nonsense", "a:b")
    assert_equal(states.next("state"), "LOST", "session state")
    assert_raises(AuthFailedError, client.get, "/")


def sasl_options(username, password):
    return dict(sasl_options=dict(mechanism="DIGEST-MD5", username=username, password=password))


@scenario("auth.sasl")
def auth_sasl(t):
    address, path = t.secure_server.address, t.root + "/node"
    bob = t.client_with_root(address, **sasl_options("bob", "secret"))
    acl = [make_acl("sasl", "bob", all=True)]
    bob.create(path, b"bob's", acl=acl)
    assert_equal(bob.get(path)[0], b"bob's", "get as bob")
    assert_raises(NoAuthError, t.client(address, **sasl_options("ann", "word")).get, path)
    assert_raises(NoAuthError, t.client(address).get, path)
    bob.create(t.root + "/mine", acl=CREATOR_ALL_ACL)
    check(acl[0] in bob.get_acls(t.root + "/mine")[0], "auth ACL should expand to the SASL user")
    for credentials in (("bob", "wrong"), ("nobody", "secret")):
        client = t.create_client(address, **sasl_options(*credentials))
        states = EventRecorder()
        client.add_listener(states)
        client.start_async()
        # kazoo reports CONNECTED before it authenticates.
        assert_equal([states.next("state"), states.next("state")], ["CONNECTED", "LOST"], "states with a wrong password")
        eventually(lambda: client.client_state == "CLOSED", "client closed after AUTH_FAILED")
        assert_raises(ConnectionClosedError, client.get, path)


def tls_client(t, host="localhost", **options):
    """Returns a TLS client that verifies the server's certificate and hostname."""
    options = {"use_ssl": True, "ca": str(FIXTURES / "ca.pem"), "check_hostname": True, **options}
    return t.create_client("%s:%s" % (host, t.secure_server.secure_port), **options)


def cert_options(name):
    return dict(certfile=str(FIXTURES / (name + ".pem")), keyfile=str(FIXTURES / (name + ".pem")))


@scenario("tls.server")
def tls_server(t):
    client = tls_client(t, **cert_options("client"))
    client.start(25)
    client.ensure_path(t.root)
    data = bytes(range(256)) * 2000
    client.create(t.root + "/node", data)
    check(client.get(t.root + "/node")[0] == data, "500 KB should round-trip over TLS")
    plain = t.client(t.secure_server.address)
    check(plain.get(t.root + "/node")[0] == data, "data should match on the plaintext port")
    events = EventRecorder()
    client.get(t.root + "/node", watch=events)
    plain.delete(t.root + "/node")
    assert_equal(events.next().type, "DELETED", "watch event over TLS")
    results = [client.create_async(t.root + "/n%d" % n, b"x" * 5000) for n in range(500)]
    for result in results:
        result.get(timeout=25)
    assert_equal(len(client.get_children(t.root)), 500, "children after concurrent creates")
    # A client that does not trust the issuer cannot connect, and neither can a plaintext client.
    assert_raises(KazooTimeoutError, tls_client(t, ca=str(FIXTURES / "stranger.pem"), **cert_options("client")).start, 1)
    assert_raises(KazooTimeoutError, t.create_client("127.0.0.1:%s" % t.secure_server.secure_port).start, 1)


@scenario("tls.client-cert")
def tls_client_cert(t):
    client = tls_client(t, **cert_options("client"))
    client.start(25)
    client.ensure_path(t.root)
    client.create(t.root + "/mine", b"x", acl=CREATOR_ALL_ACL)
    ids = [entry.id for entry in client.get_acls(t.root + "/mine")[0]]
    subject = dict(line.split("\t") for line in (FIXTURES / "subjects.tsv").read_text().splitlines())["client"]
    check(Id("x509", subject) in ids, "ACL should contain the certificate subject: %r" % ids)
    assert_raises(NoAuthError, t.client(t.secure_server.address).get, t.root + "/mine")
    assert_equal(client.get(t.root + "/mine")[0], b"x", "get as the owner")
    assert_raises(KazooTimeoutError, tls_client(t).start, 1)
    assert_raises(KazooTimeoutError, tls_client(t, **cert_options("stranger")).start, 1)


@scenario("sync-whoami")
def sync(t):
    # kazoo has no whoAmI. Expanding an `auth` ACL reveals the same identities.
    client, other = t.client_with_root(), t.client()
    for n in range(30):
        client.set(t.root, b"%d" % n)
        assert_equal(other.sync(t.root), t.root, "sync response")
        assert_equal(other.get(t.root)[0], b"%d" % n, "data after sync")
    assert_equal(other.sync("/nowhere"), "/nowhere", "sync on a missing znode")
    client.add_auth("digest", "ann:secret")
    client.create(t.root + "/mine", acl=CREATOR_ALL_ACL)
    assert_equal([entry.id.id.split(":")[0] for entry in client.get_acls(t.root + "/mine")[0]], ["ann"], "client identity")


@scenario("config-node")
def config_node(t):
    client = t.client()
    data, stat = client.get("/zookeeper/config")
    assert_equal(data, b"", "config of a standalone server")
    assert_equal(client.get_acls("/zookeeper/config")[0], READ_ACL_UNSAFE, "config ACL")
    check("config" in client.get_children("/zookeeper"), "/zookeeper should contain config")
    assert_raises(NoAuthError, client.set, "/zookeeper/config", b"x")
    change = dict(joining="server.2=127.0.0.1:2888:3888;2181", leaving=None, new_members=None)
    assert_raises(ReconfigDisabledError, client.reconfig, **change)
