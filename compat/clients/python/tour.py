#!/usr/bin/env python3
"""A tour with kazoo (pip install kazoo): tour.py [host:port]. Creates and then deletes /python-tour."""
import queue
import sys

from kazoo.client import KazooClient
from kazoo.exceptions import BadVersionError, NoAuthError, NodeExistsError
from kazoo.recipe.watchers import DataWatch
from kazoo.security import make_digest_acl

results = []


def step(name, expected, func):
    try:
        actual = func()
    except Exception as error:  # an expected error is compared by its class
        actual = type(error)
    passed = actual == expected
    results.append(passed)
    print("%-4s %s: %s%s" % ("ok" if passed else "FAIL", name, actual, "" if passed else ", expected %s" % (expected,)))


def connect(address):
    client = KazooClient(hosts=address)
    client.start(timeout=15)
    return client


def check_znodes(client):
    step("create", "/python-tour", lambda: client.create("/python-tour", b"one"))
    step("duplicate create", NodeExistsError, lambda: client.create("/python-tour"))
    step("get", b"one", lambda: client.get("/python-tour")[0])
    step("set", 1, lambda: client.set("/python-tour", b"two", version=0).version)
    step("set with a stale version", BadVersionError, lambda: client.set("/python-tour", b"", version=0))
    step("create a sequential node", "/python-tour/n-0000000000", lambda: client.create("/python-tour/n-", sequence=True))
    step("children", ["n-0000000000"], lambda: client.get_children("/python-tour"))
    transaction = client.transaction()
    transaction.check("/python-tour", 1)
    transaction.set_data("/python-tour", b"three")
    step("commit a transaction", [True, 2], lambda: [r if r is True else r.version for r in transaction.commit()])


def check_watches_and_acls(client, other):
    values = queue.Queue()
    DataWatch(client, "/python-tour", lambda data, stat: values.put(data))
    step("data watch reports the initial value", b"three", lambda: values.get(timeout=10))
    other.set("/python-tour", b"four")
    step("data watch reports an update", b"four", lambda: values.get(timeout=10))
    acl = [make_digest_acl("ann", "secret", all=True)]
    step("create a node with an ACL", "/python-tour/p", lambda: client.create("/python-tour/p", b"", acl=acl))
    step("get without credentials", NoAuthError, lambda: other.get("/python-tour/p"))
    other.add_auth("digest", "ann:secret")
    step("get with credentials", b"", lambda: other.get("/python-tour/p")[0])


def check_recipes(client, other):
    lock, contender = client.Lock("/python-tour/lock", "a"), other.Lock("/python-tour/lock", "b")
    step("acquire a lock", True, lambda: lock.acquire(timeout=10))
    step("try to acquire a held lock", False, lambda: contender.acquire(blocking=False))
    step("release the lock", True, lock.release)
    step("acquire the released lock", True, lambda: contender.acquire(timeout=10))
    contender.release()
    leaders = queue.Queue()
    client.Election("/python-tour/election", "a").run(lambda: leaders.put("a"))
    step("run an election", "a", lambda: leaders.get(timeout=10))


def main():
    address = sys.argv[1] if len(sys.argv) > 1 else "127.0.0.1:2181"
    client, other = connect(address), connect(address)
    try:
        check_znodes(client)
        check_watches_and_acls(client, other)
        check_recipes(client, other)
        other.delete("/python-tour", recursive=True)
        step("delete recursively", None, lambda: client.exists("/python-tour"))
    finally:
        for session in (client, other):
            session.stop()
            session.close()
    print("%d passed, %d failed" % (results.count(True), results.count(False)))
    return 0 if all(results) else 1


sys.exit(main())
