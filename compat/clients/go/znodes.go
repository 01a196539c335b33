package main

import (
	"bytes"
	"fmt"
	"sort"
	"strings"
	"time"

	"github.com/go-zookeeper/zk"
)

var znodeScenarios = []scenario{
	{name: "znodes.crud", run: znodesCrud},
	{name: "znodes.create-modes", run: znodesCreateModes},
	{name: "znodes.ttl-container", run: znodesTTLContainer},
	{name: "znodes.ttl-refreshed", run: znodesTTLRefreshed},
	{name: "znodes.refused-zxid", run: znodesRejectedZxid},
	{name: "znodes.sequence", run: znodesSequence},
	{name: "znodes.stat", run: znodesStat},
	{name: "znodes.bad-paths", run: znodesBadPaths},
	{name: "znodes.big-data", run: znodesBigData},
	{name: "znodes.many-children", run: znodesManyChildren},
}

// setup connects a client to the shared server and creates the scenario's root znode.
func (c *testContext) setup() *client {
	cli := c.dial(c.harness.sharedServer(c))
	cli.mustCreate(c.root, "", zk.FlagPersistent)
	return cli
}

func znodesCrud(c *testContext) {
	cli := c.setup()
	path := c.root + "/a"
	exists, _, err := cli.Exists(path)
	c.requireNoError(err)
	c.require(!exists, "%s exists before create", path)
	requireEqual(c, "created", cli.mustCreate(path, "one", zk.FlagPersistent), path)
	_, err = cli.Create(path, nil, zk.FlagPersistent, openACL)
	c.requireErrorIs(err, zk.ErrNodeExists)
	data, stat, err := cli.Get(path)
	c.requireNoError(err)
	requireEqual(c, "data", string(data), "one")
	stat, err = cli.Set(path, []byte("two"), stat.Version)
	c.requireNoError(err)
	requireEqual(c, "version", stat.Version, 1)
	_, err = cli.Set(path, []byte("three"), 0)
	c.requireErrorIs(err, zk.ErrBadVersion)
	requireEqual(c, "data", cli.mustGet(path), "two")
	cli.mustCreate(path+"/b", "", zk.FlagPersistent)
	children, _, err := cli.Children(path)
	c.requireNoError(err)
	requireEqual(c, "children", children, []string{"b"})
	c.requireErrorIs(cli.Delete(path, -1), zk.ErrNotEmpty)
	cli.mustDelete(path + "/b")
	c.requireErrorIs(cli.Delete(path, 0), zk.ErrBadVersion)
	c.requireNoError(cli.Delete(path, 1))
	_, _, err = cli.Get(path)
	c.requireErrorIs(err, zk.ErrNoNode)
	_, err = cli.Set(path, nil, -1)
	c.requireErrorIs(err, zk.ErrNoNode)
	_, _, err = cli.Children(path)
	c.requireErrorIs(err, zk.ErrNoNode)
	c.requireErrorIs(cli.Delete(path, -1), zk.ErrNoNode)
	_, err = cli.Create(path+"/b", nil, zk.FlagPersistent, openACL)
	c.requireErrorIs(err, zk.ErrNoNode)
	cli.mustCreate(path, "", zk.FlagPersistent)
	requireEqual(c, "empty data", cli.mustGet(path), "")
	cli.mustCreate(c.root+"/ä☃", "name beyond ASCII", zk.FlagPersistent)
	requireEqual(c, "data", cli.mustGet(c.root+"/ä☃"), "name beyond ASCII")
}

func znodesCreateModes(c *testContext) {
	cli := c.setup()
	cases := []struct {
		flags     int32
		suffix    string
		ephemeral bool
	}{
		{zk.FlagPersistent, "", false},
		{zk.FlagEphemeral, "", true},
		{zk.FlagSequence, "0000000002", false},
		{zk.FlagEphemeralSequential, "0000000003", true},
	}
	for i, tc := range cases {
		prefix := fmt.Sprintf("%s/mode%d-", c.root, i)
		path := cli.mustCreate(prefix, "x", tc.flags)
		requireEqual(c, "name", path, prefix+tc.suffix)
		owner := cli.mustStat(path).EphemeralOwner
		requireEqual(c, fmt.Sprintf("mode %d is owned by the session", tc.flags), owner == cli.SessionID(), tc.ephemeral)
		if tc.ephemeral {
			_, err := cli.Create(path+"/child", nil, zk.FlagPersistent, openACL)
			c.requireErrorIs(err, zk.ErrNoChildrenForEphemerals)
		}
	}
	protected, err := cli.CreateProtectedEphemeralSequential(c.root+"/guarded-", nil, openACL)
	c.requireNoError(err)
	c.require(strings.HasPrefix(protected, c.root+"/_c_") && strings.HasSuffix(protected, "-guarded-0000000004"), "unexpected name %s", protected)
	requireEqual(c, "owner", cli.mustStat(protected).EphemeralOwner, cli.SessionID())
}

func znodesTTLContainer(c *testContext) {
	cli := c.setup()
	container, err := cli.CreateContainer(c.root+"/container", nil, zk.FlagContainer, openACL)
	c.requireNoError(err)
	// The ephemeralOwner value that marks a container or TTL node internally is not exposed to clients.
	requireEqual(c, "owner of a container", cli.mustStat(container).EphemeralOwner, 0)
	_, _, containerDeleted, err := cli.ExistsW(container)
	c.requireNoError(err)
	unused, err := cli.CreateContainer(c.root+"/unused", nil, zk.FlagContainer, openACL)
	c.requireNoError(err)

	ttlParent, err := cli.CreateTTL(c.root+"/kept", nil, zk.FlagTTL, openACL, 300*time.Millisecond)
	c.requireNoError(err)
	requireEqual(c, "owner of a TTL node", cli.mustStat(ttlParent).EphemeralOwner, 0)
	cli.mustCreate(ttlParent+"/child", "", zk.FlagPersistent)
	shortLived, err := cli.CreateTTL(c.root+"/short", nil, zk.FlagTTL, openACL, 300*time.Millisecond)
	c.requireNoError(err)
	_, _, shortLivedDeleted, err := cli.ExistsW(shortLived)
	c.requireNoError(err)
	sequential, err := cli.CreateTTL(c.root+"/ttl-", nil, zk.FlagPersistentSequentialWithTTL, openACL, 300*time.Millisecond)
	c.requireNoError(err)
	requireEqual(c, "name", sequential, c.root+"/ttl-0000000004")
	_, _, sequentialDeleted, err := cli.ExistsW(sequential)
	c.requireNoError(err)
	requireEqual(c, "event", receive(c, "TTL expiry", shortLivedDeleted).Type, zk.EventNodeDeleted)
	requireEqual(c, "event", receive(c, "TTL expiry", sequentialDeleted).Type, zk.EventNodeDeleted)

	// Some nodes are older than the expired ones but must still exist: the TTL node that has a child, and the
	// containers that have never had one.
	_, _, ttlParentDeleted, err := cli.ExistsW(ttlParent)
	c.requireNoError(err)
	cli.mustDelete(ttlParent + "/child")
	requireEqual(c, "event", receive(c, "TTL expiry after child delete", ttlParentDeleted).Type, zk.EventNodeDeleted)
	requireEmpty(c, "container that never had a child", containerDeleted)
	cli.mustCreate(container+"/child", "", zk.FlagPersistent)
	cli.mustDelete(container + "/child")
	requireEqual(c, "event", receive(c, "container deletion", containerDeleted).Type, zk.EventNodeDeleted)
	cli.mustStat(unused)
	_, err = cli.CreateTTL(c.root+"/nothing", nil, zk.FlagTTL, openACL, 0)
	c.requireErrorIs(err, zk.ErrBadArguments)
}

// znodesTTLRefreshed checks that a write resets a node's TTL. The other node is newer and has the same TTL,
// but is never written, so it expires first.
func znodesTTLRefreshed(c *testContext) {
	cli := c.setup()
	refreshed, err := cli.CreateTTL(c.root+"/used", nil, zk.FlagTTL, openACL, 500*time.Millisecond)
	c.requireNoError(err)
	idle, err := cli.CreateTTL(c.root+"/left", nil, zk.FlagTTL, openACL, 500*time.Millisecond)
	c.requireNoError(err)
	for exists := true; exists; {
		cli.mustSet(refreshed, "")
		exists, _, err = cli.Exists(idle)
		c.requireNoError(err)
	}
	cli.mustSet(refreshed, "")
}

// znodesRejectedZxid checks that a rejected write also consumes a zxid.
func znodesRejectedZxid(c *testContext) {
	cli := c.setup()
	for _, invalidWrite := range []func() error{
		func() error { return cli.Delete(c.root+"/missing", -1) },
		func() error { _, err := cli.Set(c.root, nil, 77); return err },
		func() error { _, err := cli.Create(c.root, nil, 0, openACL); return err },
		func() error { _, err := cli.Multi(&zk.CheckVersionRequest{Path: c.root, Version: 77}); return err },
	} {
		before := cli.mustSet(c.root, "").Mzxid
		c.require(invalidWrite() != nil, "invalid write succeeded")
		after := cli.mustSet(c.root, "").Mzxid
		c.require(after >= before+2, "rejected write did not consume a zxid: got %x after %x", after, before)
	}
}

func znodesSequence(c *testContext) {
	const clients, perClient = 4, 150
	cli := c.setup()
	names := make(chan string, clients*perClient)
	workers := make([]*client, clients)
	for i := range workers {
		workers[i] = c.dial(c.harness.shared)
	}
	c.runParallel(clients, func(i int) {
		last := ""
		for n := 0; n < perClient; n++ {
			name := workers[i].mustCreate(c.root+"/n-", "", zk.FlagSequence)
			c.require(name > last, "%s is not greater than %s", name, last)
			last = name
			names <- name
		}
	})
	close(names)
	var sorted []string
	for name := range names {
		sorted = append(sorted, name)
	}
	sort.Strings(sorted)
	for i, name := range sorted {
		requireEqual(c, "name", name, fmt.Sprintf("%s/n-%010d", c.root, i))
	}
	// Every create advances the sequence number, even without the sequence flag. A delete does not.
	cli.mustDelete(sorted[len(sorted)-1])
	requireEqual(c, "name after delete", cli.mustCreate(c.root+"/m-", "", zk.FlagSequence), fmt.Sprintf("%s/m-%010d", c.root, clients*perClient))
	cli.mustCreate(c.root+"/plain", "", zk.FlagPersistent)
	requireEqual(c, "name without a prefix", cli.mustCreate(c.root+"/", "", zk.FlagSequence), fmt.Sprintf("%s/%010d", c.root, clients*perClient+2))
}

func znodesStat(c *testContext) {
	cli := c.setup()
	path := c.root + "/a"
	before := time.Now().UnixMilli()
	cli.mustCreate(path, "12345", zk.FlagPersistent)
	created := *cli.mustStat(path)
	c.require(created.Ctime >= before-1000 && created.Ctime <= time.Now().UnixMilli()+1000, "unexpected ctime %d", created.Ctime)
	requireEqual(c, "stat", created, zk.Stat{Czxid: created.Czxid, Mzxid: created.Czxid, Pzxid: created.Czxid,
		Ctime: created.Ctime, Mtime: created.Ctime, DataLength: 5})

	afterSet := *cli.mustSet(path, "123456789")
	c.require(afterSet.Mzxid > created.Mzxid && afterSet.Mtime >= created.Mtime, "unexpected stat after set: %v", afterSet)
	requireEqual(c, "stat", afterSet, zk.Stat{Czxid: created.Czxid, Mzxid: afterSet.Mzxid, Pzxid: created.Czxid,
		Ctime: created.Ctime, Mtime: afterSet.Mtime, Version: 1, DataLength: 9})

	cli.mustCreate(path+"/child", "", zk.FlagPersistent)
	afterCreateChild := *cli.mustStat(path)
	requireEqual(c, "pzxid", afterCreateChild.Pzxid, cli.mustStat(path+"/child").Czxid)
	requireEqual(c, "cversion", afterCreateChild.Cversion, 1)
	requireEqual(c, "numChildren", afterCreateChild.NumChildren, 1)
	cli.mustSet(path+"/child", "data of a child is no change of its parent")
	requireEqual(c, "stat", *cli.mustStat(path), afterCreateChild)

	cli.mustDelete(path + "/child")
	afterDeleteChild := *cli.mustStat(path)
	c.require(afterDeleteChild.Pzxid > afterCreateChild.Pzxid, "pzxid did not advance after delete: %v", afterDeleteChild)
	requireEqual(c, "cversion", afterDeleteChild.Cversion, 2)
	requireEqual(c, "numChildren", afterDeleteChild.NumChildren, 0)

	afterSetACL, err := cli.SetACL(path, openACL, -1)
	c.requireNoError(err)
	afterDeleteChild.Aversion = 1
	requireEqual(c, "stat after setACL", *afterSetACL, afterDeleteChild)
}

func znodesBadPaths(c *testContext) {
	cli := c.setup()
	for _, path := range []string{"", "a", c.root + "/", c.root + "//a", c.root + "/.", c.root + "/../a", c.root + "/\x00", c.root + "/\x1f"} {
		_, err := cli.Create(path, nil, zk.FlagPersistent, openACL)
		c.requireErrorIs(err, zk.ErrInvalidPath)
		_, _, err = cli.Get(path)
		c.requireErrorIs(err, zk.ErrInvalidPath)
	}
	// The library accepts these names, but the server rejects them.
	for _, name := range []string{"\ue000", "\uffff", "😀"} {
		_, err := cli.Create(c.root+"/"+name, nil, zk.FlagPersistent, openACL)
		c.requireErrorIs(err, zk.ErrBadArguments)
	}
	_, _, err := cli.Get(c.root + "/😀")
	c.requireErrorIs(err, zk.ErrNoNode)
	c.requireErrorIs(cli.Delete("/", -1), zk.ErrBadArguments)
	_, err = cli.Create("/", nil, zk.FlagPersistent, openACL)
	c.requireErrorIs(err, zk.ErrNodeExists)
	for _, name := range []string{"...", "a.b", "a b", ".a", "~", "%2F"} {
		cli.mustCreate(c.root+"/"+name, name, zk.FlagPersistent)
		requireEqual(c, "data", cli.mustGet(c.root+"/"+name), name)
	}
}

// maxFrameBytes is the default value of jute.maxbuffer.
const maxFrameBytes = 0xfffff

func znodesBigData(c *testContext) {
	cli := c.setup()
	path := c.root + "/a"
	cli.mustCreate(path, "", zk.FlagPersistent)
	// Subtract the request overhead: xid, type, path length, path, data length and version.
	maxDataBytes := maxFrameBytes - 8 - 4 - len(path) - 4 - 4
	data := bytes.Repeat([]byte("0123456789abcdef"), maxDataBytes/16+1)[:maxDataBytes+1]
	_, err := cli.Set(path, data[:maxDataBytes], -1)
	c.requireNoError(err)
	session := cli.SessionID()
	_, err = cli.Set(path, data, -1)
	c.require(err != nil, "oversized frame was accepted")
	cli.waitForState(zk.StateHasSession)
	requireEqual(c, "session", cli.SessionID(), session)
	got, stat, err := cli.Get(path)
	c.requireNoError(err)
	c.require(bytes.Equal(got, data[:maxDataBytes]), "data read does not match data written")
	requireEqual(c, "version", stat.Version, 1)
	requireEqual(c, "dataLength", int(stat.DataLength), maxDataBytes)

	// If a reply exceeds the library's buffer limit, the library disconnects and then resumes its session.
	limited := c.dialWith(c.harness.shared, clientOptions{maxBufferSize: 100_000})
	session = limited.SessionID()
	_, _, err = limited.Get(path)
	c.requireErrorIs(err, zk.ErrConnectionClosed)
	limited.waitForState(zk.StateHasSession)
	requireEqual(c, "session", limited.SessionID(), session)
}

func znodesManyChildren(c *testContext) {
	const count, workers = 22_000, 50
	cli := c.setup()
	c.runParallel(workers, func(i int) {
		for n := i; n < count; n += workers {
			cli.mustCreate(fmt.Sprintf("%s/a-child-with-a-rather-long-name-as-people-use-%06d", c.root, n), "", zk.FlagPersistent)
		}
	})
	children, stat, err := cli.Children(c.root)
	c.requireNoError(err)
	requireEqual(c, "numChildren", stat.NumChildren, count)
	requireEqual(c, "cversion", stat.Cversion, count)
	sort.Strings(children)
	for i, name := range children {
		requireEqual(c, "name", name, fmt.Sprintf("a-child-with-a-rather-long-name-as-people-use-%06d", i))
	}
	for len(children) > 0 {
		batch := children[:min(1000, len(children))]
		children = children[len(batch):]
		var ops []interface{}
		for _, name := range batch {
			ops = append(ops, &zk.DeleteRequest{Path: c.root + "/" + name, Version: 0})
		}
		_, err := cli.Multi(ops...)
		c.requireNoError(err)
	}
	requireEqual(c, "numChildren", cli.mustStat(c.root).NumChildren, 0)
}
