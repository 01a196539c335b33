package main

import (
	"errors"
	"fmt"

	"github.com/go-zookeeper/zk"
)

var multiScenarios = append([]scenario{
	{name: "multi.success", run: multiSuccess},
	{name: "multi.failures", run: multiFailures},
	{name: "multi.atomic", run: multiAtomic},
}, skipScenarios("the library does not support read-only multi", "multi.read")...)

func multiSuccess(c *testContext) {
	cli, other := c.setup(), c.dial(c.harness.shared)
	a, b := c.root+"/a", c.root+"/b"
	parent := other.watchChildren(c.root)
	results, err := cli.Multi(
		&zk.CreateRequest{Path: a, Data: []byte("1"), Acl: openACL},
		&zk.CreateRequest{Path: a + "/n-", Acl: openACL, Flags: zk.FlagSequence},
		&zk.CreateRequest{Path: a + "/e", Acl: openACL, Flags: zk.FlagEphemeral},
		&zk.SetDataRequest{Path: a, Data: []byte("22"), Version: 0},
		&zk.CheckVersionRequest{Path: a, Version: 1},
		&zk.CreateRequest{Path: b, Acl: openACL},
		&zk.DeleteRequest{Path: b, Version: 0},
		&zk.CheckVersionRequest{Path: "/", Version: -1},
	)
	c.requireNoError(err)
	requireEqual(c, "results", len(results), 8)
	for i, result := range results {
		requireEqual(c, fmt.Sprintf("error of op %d", i), result.Error, nil)
	}
	requireEqual(c, "path", results[0].String, a)
	requireEqual(c, "path", results[1].String, a+"/n-0000000000")
	requireEqual(c, "path", results[2].String, a+"/e")
	stat := cli.mustStat(a)
	requireEqual(c, "setData stat", *results[3].Stat, zk.Stat{Czxid: stat.Czxid, Mzxid: stat.Czxid, Pzxid: stat.Czxid, Ctime: stat.Ctime,
		Mtime: stat.Mtime, Version: 1, Cversion: 2, DataLength: 2, NumChildren: 2})
	requireEqual(c, "transaction zxid", cli.mustStat(a+"/e").Czxid, stat.Czxid)
	requireEqual(c, "owner", cli.mustStat(a+"/e").EphemeralOwner, cli.SessionID())
	requireEqual(c, "data", cli.mustGet(a), "22")
	c.requireEvent(parent, zk.EventNodeChildrenChanged, c.root)
	results, err = cli.Multi()
	c.requireNoError(err)
	requireEqual(c, "results of an empty multi", len(results), 0)
	_, err = cli.Multi("something else")
	c.require(err != nil, "expected an error for an invalid operation type")
}

// errRuntimeInconsistency is the result of every operation after the one that failed. The library has
// no named error for this code.
var errRuntimeInconsistency = errors.New("unknown error: -2")

func multiFailures(c *testContext) {
	cli := c.setup()
	node, nonEmpty := cli.mustCreate(c.root+"/node", "old", zk.FlagPersistent), cli.mustCreate(c.root+"/full", "", zk.FlagPersistent)
	cli.mustCreate(nonEmpty+"/child", "", zk.FlagPersistent)
	ephemeral := cli.mustCreate(c.root+"/e", "", zk.FlagEphemeral)
	restricted, err := cli.Create(c.root+"/closed", nil, zk.FlagPersistent, zk.DigestACL(zk.PermAll, "ann", "pw"))
	c.requireNoError(err)
	missing := c.root + "/missing"
	cases := []struct {
		op  interface{}
		err error
	}{
		{&zk.DeleteRequest{Path: missing, Version: -1}, zk.ErrNoNode},
		{&zk.SetDataRequest{Path: missing, Version: -1}, zk.ErrNoNode},
		{&zk.CheckVersionRequest{Path: missing, Version: -1}, zk.ErrNoNode},
		{&zk.CreateRequest{Path: missing + "/child", Acl: openACL}, zk.ErrNoNode},
		{&zk.DeleteRequest{Path: node, Version: 7}, zk.ErrBadVersion},
		{&zk.SetDataRequest{Path: node, Version: 7}, zk.ErrBadVersion},
		{&zk.CheckVersionRequest{Path: node, Version: 7}, zk.ErrBadVersion},
		{&zk.CreateRequest{Path: node, Acl: openACL}, zk.ErrNodeExists},
		{&zk.DeleteRequest{Path: nonEmpty, Version: -1}, zk.ErrNotEmpty},
		{&zk.SetDataRequest{Path: restricted, Version: -1}, zk.ErrNoAuth},
		{&zk.CreateRequest{Path: restricted + "/child", Acl: openACL}, zk.ErrNoAuth},
		{&zk.CreateRequest{Path: missing, Acl: []zk.ACL{}}, zk.ErrInvalidACL},
		{&zk.CreateRequest{Path: missing, Acl: zk.AuthACL(zk.PermAll)}, zk.ErrInvalidACL},
		{&zk.CreateRequest{Path: ephemeral + "/child", Acl: openACL}, zk.ErrNoChildrenForEphemerals},
		{&zk.CreateRequest{Path: c.root + "/\ue000", Acl: openACL}, zk.ErrBadArguments},
	}
	existsWatch, watch := cli.watchExists(c.root+"/new"), cli.watchData(node)
	before := *cli.mustStat(c.root)
	validOps := []interface{}{
		&zk.CreateRequest{Path: c.root + "/new", Acl: openACL},
		&zk.SetDataRequest{Path: node, Data: []byte("new"), Version: 0},
		&zk.DeleteRequest{Path: c.root + "/new", Version: -1},
	}
	for i, tc := range cases {
		for pos := 0; pos <= len(validOps); pos++ {
			label := fmt.Sprintf("case %d at %d: %T for %v", i, pos, tc.op, tc.err)
			ops := append(append(append([]interface{}{}, validOps[:pos]...), tc.op), validOps[pos:]...)
			want := make([]error, len(ops))
			for j := pos + 1; j < len(ops); j++ {
				want[j] = errRuntimeInconsistency
			}
			want[pos] = tc.err
			results, err := cli.Multi(ops...)
			requireEqual(c, label, err, tc.err)
			var errs []error
			for _, result := range results {
				errs = append(errs, result.Error)
			}
			requireEqual(c, label, errs, want)
		}
	}
	requireEqual(c, "data", cli.mustGet(node), "old")
	requireEqual(c, "parent stat", *cli.mustStat(c.root), before)
	requireEmpty(c, "watch after a failed create", existsWatch)
	requireEmpty(c, "watch after a failed set", watch)
}

// multiAtomic always updates two nodes in one transaction. A client that reads one node and then the other
// must never see an older version in the second.
func multiAtomic(c *testContext) {
	const rounds = 400
	cli := c.setup()
	a, b := cli.mustCreate(c.root+"/a", "", zk.FlagPersistent), cli.mustCreate(c.root+"/b", "", zk.FlagPersistent)
	readers := make([]*client, 4)
	for i := range readers {
		readers[i] = c.dial(c.harness.shared)
	}
	c.runParallel(len(readers)+1, func(i int) {
		if i == len(readers) {
			for n := 1; n <= rounds; n++ {
				_, err := cli.Multi(&zk.SetDataRequest{Path: b, Version: -1}, &zk.SetDataRequest{Path: a, Version: -1})
				c.requireNoError(err)
			}
			return
		}
		for {
			first, second := readers[i].mustStat(a), readers[i].mustStat(b)
			c.require(second.Version >= first.Version && second.Mzxid >= first.Mzxid, "read b at version %d after a at version %d", second.Version, first.Version)
			if first.Version == rounds {
				return
			}
		}
	})
}
