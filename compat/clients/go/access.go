package main

import (
	"github.com/go-zookeeper/zk"
)

var accessScenarios = append([]scenario{
	{name: "acl.digest", run: aclDigest},
	{name: "acl.ip-world", run: aclIPWorld},
	{name: "acl.noauth", run: aclNoAuth},
	{name: "acl.auth-after-reconnect", run: aclAuthAfterReconnect},
	{name: "acl.unknown-scheme", run: aclUnknownScheme},
}, skipScenarios("the library does not support SASL", "auth.sasl")...)

func aclDigest(c *testContext) {
	ann, bob, anonymous := c.setup(), c.dial(c.harness.shared), c.dial(c.harness.shared)
	_, err := ann.Create(c.root+"/a", nil, zk.FlagPersistent, zk.AuthACL(zk.PermAll))
	c.requireErrorIs(err, zk.ErrInvalidACL)
	c.requireNoError(ann.AddAuth("digest", []byte("ann:secret")))
	c.requireNoError(bob.AddAuth("digest", []byte("bob:other")))
	path, err := ann.Create(c.root+"/a", []byte("hers"), zk.FlagPersistent, zk.AuthACL(zk.PermAll))
	c.requireNoError(err)
	acl, _, err := ann.GetACL(path)
	c.requireNoError(err)
	requireEqual(c, "acl", acl, zk.DigestACL(zk.PermAll, "ann", "secret"))
	requireEqual(c, "data", ann.mustGet(path), "hers")
	for _, unauthorized := range []*client{bob, anonymous} {
		_, _, err = unauthorized.Get(path)
		c.requireErrorIs(err, zk.ErrNoAuth)
	}
	_, err = ann.SetACL(path, append(zk.DigestACL(zk.PermAll, "ann", "secret"), zk.DigestACL(zk.PermRead, "bob", "other")...), 0)
	c.requireNoError(err)
	requireEqual(c, "data", bob.mustGet(path), "hers")
	_, err = bob.Set(path, nil, -1)
	c.requireErrorIs(err, zk.ErrNoAuth)
	// A client with READ but not ADMIN permission sees redacted digests.
	acl, stat, err := bob.GetACL(path)
	c.requireNoError(err)
	requireEqual(c, "aversion", stat.Aversion, 1)
	requireEqual(c, "acl", acl, []zk.ACL{{Perms: zk.PermAll, Scheme: "digest", ID: "ann:x"}, {Perms: zk.PermRead, Scheme: "digest", ID: "bob:x"}})
	_, _, err = anonymous.GetACL(path)
	c.requireErrorIs(err, zk.ErrNoAuth)
	// A connection can be authenticated as several users at the same time.
	c.requireNoError(anonymous.AddAuth("digest", []byte("bob:other")))
	requireEqual(c, "data", anonymous.mustGet(path), "hers")
	c.requireNoError(anonymous.AddAuth("digest", []byte("ann:secret")))
	anonymous.mustSet(path, "both")
	sharedPath, err := anonymous.Create(c.root+"/both", nil, zk.FlagPersistent, zk.AuthACL(zk.PermRead))
	c.requireNoError(err)
	acl, _, err = anonymous.GetACL(sharedPath)
	c.requireNoError(err)
	requireEqual(c, "users", len(acl), 2)
}

func aclIPWorld(c *testContext) {
	cli := c.setup()
	for _, tc := range []struct {
		scheme, id string
		err        error
	}{
		{"ip", "127.0.0.1", nil}, {"ip", "127.0.0.0/8", nil}, {"ip", "126.0.0.0/7", nil}, {"world", "anyone", nil},
		{"ip", "10.1.2.3", zk.ErrNoAuth}, {"ip", "127.0.0.2", zk.ErrNoAuth}, {"ip", "128.0.0.0/7", zk.ErrNoAuth},
	} {
		path, err := cli.Create(c.root+"/n-", nil, zk.FlagSequence, []zk.ACL{{Perms: zk.PermRead, Scheme: tc.scheme, ID: tc.id}})
		c.requireNoError(err)
		_, _, err = cli.Get(path)
		requireEqual(c, tc.scheme+":"+tc.id, err, tc.err)
		_, err = cli.Set(path, nil, -1)
		c.requireErrorIs(err, zk.ErrNoAuth)
	}
	for _, tc := range []zk.ACL{
		{Perms: zk.PermAll, Scheme: "ip", ID: "127.0.0.1/33"}, {Perms: zk.PermAll, Scheme: "ip", ID: "localhost"},
		{Perms: zk.PermAll, Scheme: "world", ID: "someone"}, {Perms: zk.PermAll, Scheme: "digest", ID: "ann"},
		{Perms: zk.PermAll, Scheme: "none", ID: "x"},
	} {
		_, err := cli.Create(c.root+"/never", nil, zk.FlagPersistent, []zk.ACL{tc})
		requireEqual(c, tc.Scheme+":"+tc.ID, err, zk.ErrInvalidACL)
	}
}

// aclNoAuth tests every request type against each individual permission.
func aclNoAuth(c *testContext) {
	cli := c.setup()
	_, err := cli.Create(c.root+"/never", nil, zk.FlagPersistent, []zk.ACL{})
	c.requireErrorIs(err, zk.ErrInvalidACL)
	requests := map[string]struct {
		perms int32
		send  func(path string) error
	}{
		"get":      {zk.PermRead, func(path string) error { _, _, err := cli.Get(path); return err }},
		"children": {zk.PermRead, func(path string) error { _, _, err := cli.Children(path); return err }},
		"getACL":   {zk.PermRead | zk.PermAdmin, func(path string) error { _, _, err := cli.GetACL(path); return err }},
		"exists":   {zk.PermRead, func(path string) error { _, _, err := cli.Exists(path); return err }},
		"sync":     {zk.PermAll, func(path string) error { _, err := cli.Sync(path); return err }},
		"set":      {zk.PermWrite, func(path string) error { _, err := cli.Set(path, nil, -1); return err }},
		"create":   {zk.PermCreate, func(path string) error { _, err := cli.Create(path+"/new", nil, 0, openACL); return err }},
		"delete":   {zk.PermDelete, func(path string) error { return cli.Delete(path+"/child", -1) }},
		"setACL":   {zk.PermAdmin, func(path string) error { _, err := cli.SetACL(path, openACL, -1); return err }},
	}
	for _, perm := range []int32{zk.PermRead, zk.PermWrite, zk.PermCreate, zk.PermDelete, zk.PermAdmin} {
		for name, request := range requests {
			path := cli.mustCreate(c.root+"/n-", "", zk.FlagSequence)
			cli.mustCreate(path+"/child", "", zk.FlagPersistent)
			_, err := cli.SetACL(path, zk.WorldACL(perm), 0)
			c.requireNoError(err)
			var want error
			if request.perms&perm == 0 {
				want = zk.ErrNoAuth
			}
			requireEqual(c, name, request.send(path), want)
		}
	}
	// Errors do not reveal a znode's children or version to an unauthorized client.
	restricted := cli.mustCreate(c.root+"/closed", "", zk.FlagPersistent)
	cli.mustCreate(restricted+"/child", "", zk.FlagPersistent)
	_, err = cli.SetACL(restricted, zk.WorldACL(zk.PermAdmin), 0)
	c.requireNoError(err)
	c.requireErrorIs(cli.Delete(restricted+"/missing", -1), zk.ErrNoAuth)
	c.requireErrorIs(cli.Delete(restricted+"/child", 77), zk.ErrNoAuth)
	_, err = cli.Create(restricted+"/child", nil, 0, openACL)
	c.requireErrorIs(err, zk.ErrNoAuth)
	_, err = cli.Set(restricted, nil, 77)
	c.requireErrorIs(err, zk.ErrNoAuth)

	path := cli.mustCreate(c.root+"/version", "", zk.FlagPersistent)
	_, err = cli.SetACL(path, openACL, 5)
	c.requireErrorIs(err, zk.ErrBadVersion)
	_, err = cli.SetACL(c.root+"/missing", openACL, -1)
	c.requireErrorIs(err, zk.ErrNoNode)
}

func aclAuthAfterReconnect(c *testContext) {
	cli := c.setup()
	c.requireNoError(cli.AddAuth("digest", []byte("ann:secret")))
	path, err := cli.Create(c.root+"/a", []byte("hers"), zk.FlagPersistent, zk.AuthACL(zk.PermAll))
	c.requireNoError(err)
	watch := cli.watchData(path)
	other := c.dial(c.harness.shared)
	c.requireNoError(other.AddAuth("digest", []byte("ann:secret")))
	cli.partition()
	other.mustSet(path, "changed")
	cli.heal()
	cli.waitForState(zk.StateHasSession)
	c.requireEvent(watch, zk.EventNodeDataChanged, path)
	requireEqual(c, "data", cli.mustGet(path), "changed")
}

// aclUnknownScheme checks that the server replies with AuthFailed and closes the connection, but not the
// session.
func aclUnknownScheme(c *testContext) {
	cli := c.setup()
	id := cli.SessionID()
	c.requireErrorIs(cli.AddAuth("nonsense", []byte("x")), zk.ErrAuthFailed)
	cli.waitForState(zk.StateHasSession)
	requireEqual(c, "session", cli.SessionID(), id)
	cli.mustGet(c.root)
}
