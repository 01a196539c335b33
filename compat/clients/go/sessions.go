package main

import (
	"fmt"
	"time"

	"github.com/go-zookeeper/zk"
)

var sessionScenarios = []scenario{
	{name: "sessions.ephemerals", run: sessionsEphemerals},
	{name: "sessions.close", run: sessionsClose},
	{name: "sessions.states", run: sessionsStates},
	{name: "sessions.timeouts", run: sessionsTimeouts},
	{name: "sessions.reconnect", run: sessionsReconnect},
	{name: "sessions.reconnect-many-watches", run: sessionsManyWatches},
	{name: "sessions.expiry", run: sessionsExpiry},
}

func sessionsEphemerals(c *testContext) {
	cli, owner := c.setup(), c.dial(c.harness.shared)
	for i := 0; i < 50; i++ {
		path := owner.mustCreate(fmt.Sprintf("%s/e%d", c.root, i), "", zk.FlagEphemeral)
		requireEqual(c, "owner", cli.mustStat(path).EphemeralOwner, owner.SessionID())
	}
	// Any client can delete an ephemeral node.
	cli.mustDelete(c.root + "/e0")
	last := cli.watchExists(c.root + "/e49")
	cversion := cli.mustStat(c.root).Cversion
	owner.Close()
	c.requireEvent(last, zk.EventNodeDeleted, c.root+"/e49")
	// All of the session's ephemeral nodes are deleted in one transaction.
	children, stat, err := cli.Children(c.root)
	c.requireNoError(err)
	requireEqual(c, "children", len(children), 0)
	requireEqual(c, "cversion", stat.Cversion, cversion+49)
}

func sessionsClose(c *testContext) {
	cli, other := c.setup(), c.dial(c.harness.shared)
	path := other.mustCreate(c.root+"/e", "", zk.FlagEphemeral)
	deleted := cli.watchExists(path)
	watch := other.watchData(c.root)
	id := other.SessionID()
	c.require(c.isConnected(id), "session %x is not listed by cons", id)
	other.Close()
	event := receive(c, "watch cancellation", watch)
	requireEqual(c, "event", event.Type, zk.EventNotWatching)
	c.requireErrorIs(event.Err, zk.ErrClosing)
	c.requireEvent(deleted, zk.EventNodeDeleted, path)
	_, _, err := other.Get(c.root)
	c.requireErrorIs(err, zk.ErrConnectionClosed)
	cli.mustGet(c.root)
	c.require(!c.isConnected(id), "session %x is still listed by cons after close", id)
}

// isConnected reports whether the shared server lists a connection for the session.
func (c *testContext) isConnected(id int64) bool {
	// Ignore the ok result. It is false because the output also lists the connection that sent cons, in a
	// format that the library cannot parse.
	servers, _ := zk.FLWCons([]string{c.harness.shared.address}, waitTimeout)
	for _, conn := range servers[0].Clients {
		if conn.SessionID == id {
			return true
		}
	}
	return false
}

func sessionsStates(c *testContext) {
	s := c.harness.sharedServer(c)
	cli := c.dialAsync(s, clientOptions{})
	expect := func(states ...zk.State) {
		for _, state := range states {
			requireEqual(c, "state", receive(c, state.String(), cli.states), state)
		}
	}
	expect(zk.StateConnecting, zk.StateConnected, zk.StateHasSession)
	requireEqual(c, "state", cli.State(), zk.StateHasSession)
	requireEqual(c, "server", cli.Server(), s.address)
	id := cli.SessionID()
	cli.mu.Lock()
	cli.conn.Close()
	cli.mu.Unlock()
	expect(zk.StateDisconnected, zk.StateConnecting, zk.StateConnected, zk.StateHasSession)
	requireEqual(c, "session", cli.SessionID(), id)
	cli.Close()
	expect(zk.StateDisconnected)
	requireEqual(c, "state", cli.State(), zk.StateDisconnected)
}

// sessionsTimeouts checks that the server clamps the session timeout to its limits. `cons` shows the
// negotiated timeout.
func sessionsTimeouts(c *testContext) {
	s := c.harness.sharedServer(c)
	for requested, negotiated := range map[time.Duration]int32{
		10 * time.Millisecond: 1000, 4321 * time.Millisecond: 4321, 100 * time.Second: 40000,
	} {
		cli := c.dialWith(s, clientOptions{timeout: requested})
		servers, _ := zk.FLWCons([]string{s.address}, waitTimeout)
		got := int32(0)
		for _, conn := range servers[0].Clients {
			if conn.SessionID == cli.SessionID() {
				got = conn.Timeout
			}
		}
		requireEqual(c, fmt.Sprintf("timeout for %v", requested), got, negotiated)
		cli.Close()
	}
}

func sessionsReconnect(c *testContext) {
	cli, partitioned := c.setup(), c.dial(c.harness.shared)
	paths := map[string]string{}
	for _, name := range []string{"changed", "deleted", "parent", "later"} {
		paths[name] = cli.mustCreate(c.root+"/"+name, "", zk.FlagPersistent)
	}
	paths["created"] = c.root + "/created"
	changed, deleted := partitioned.watchData(paths["changed"]), partitioned.watchData(paths["deleted"])
	created, parent := partitioned.watchExists(paths["created"]), partitioned.watchChildren(paths["parent"])
	later, neverCreated := partitioned.watchData(paths["later"]), partitioned.watchExists(c.root+"/never")
	ephemeral := partitioned.mustCreate(c.root+"/e", "", zk.FlagEphemeral)
	id := partitioned.SessionID()

	partitioned.partition()
	cli.mustSet(paths["changed"], "while away")
	cli.mustDelete(paths["deleted"])
	cli.mustCreate(paths["created"], "", zk.FlagPersistent)
	cli.mustCreate(paths["parent"]+"/child", "", zk.FlagPersistent)
	requireEmpty(c, "watch of a partitioned client", changed)
	partitioned.heal()
	partitioned.waitForState(zk.StateHasSession)
	requireEqual(c, "session", partitioned.SessionID(), id)
	c.requireEvent(changed, zk.EventNodeDataChanged, paths["changed"])
	c.requireEvent(deleted, zk.EventNodeDeleted, paths["deleted"])
	c.requireEvent(created, zk.EventNodeCreated, paths["created"])
	c.requireEvent(parent, zk.EventNodeChildrenChanged, paths["parent"])
	requireEmpty(c, "watch on an unchanged znode", later)
	cli.mustSet(paths["later"], "after the return")
	c.requireEvent(later, zk.EventNodeDataChanged, paths["later"])
	requireEmpty(c, "watch on a missing znode", neverCreated)
	requireEqual(c, "owner", cli.mustStat(ephemeral).EphemeralOwner, id)
}

// sessionsManyWatches sets so many watches that the library needs several requests to re-register them.
func sessionsManyWatches(c *testContext) {
	const count = 4000
	cli, partitioned := c.setup(), c.dial(c.harness.shared)
	path := func(i int) string {
		return fmt.Sprintf("%s/a-name-that-is-long-enough-for-three-requests-of-128-kilobytes-%05d", c.root, i)
	}
	watches := make([]<-chan zk.Event, count)
	c.runParallel(50, func(worker int) {
		for i := worker; i < count; i += 50 {
			watches[i] = partitioned.watchExists(path(i))
		}
	})
	partitioned.partition()
	cli.mustCreate(path(0), "", zk.FlagPersistent)
	partitioned.heal()
	c.requireEvent(watches[0], zk.EventNodeCreated, path(0))
	// The library may still be re-registering the other watches. A node created during that time is treated
	// as if it had been created while the client was disconnected.
	for i := 1; i < count; i += 37 {
		cli.mustCreate(path(i), "", zk.FlagPersistent)
	}
	for i := 1; i < count; i += 37 {
		c.requireEvent(watches[i], zk.EventNodeCreated, path(i))
		requireEmpty(c, "watch on another znode", watches[i+1])
	}
}

func sessionsExpiry(c *testContext) {
	cli := c.setup()
	expiring := c.dialWith(c.harness.shared, clientOptions{timeout: time.Second})
	idle := c.dialWith(c.harness.shared, clientOptions{timeout: time.Second})
	idleNode := idle.mustCreate(c.root+"/idle", "", zk.FlagEphemeral)
	path := expiring.mustCreate(c.root+"/e", "", zk.FlagEphemeral)
	watch := expiring.watchData(path)
	deleted, parent := cli.watchExists(path), cli.watchChildren(c.root)
	id := expiring.SessionID()
	expiring.partition()
	partitionedAt := time.Now()
	c.requireEvent(deleted, zk.EventNodeDeleted, path)
	c.requireEvent(parent, zk.EventNodeChildrenChanged, c.root)
	c.require(time.Since(partitionedAt) > 300*time.Millisecond, "session expired immediately on disconnect")
	expiring.heal()
	expiring.waitForState(zk.StateExpired)
	event := receive(c, "watch cancellation", watch)
	requireEqual(c, "event", event.Type, zk.EventNotWatching)
	c.requireErrorIs(event.Err, zk.ErrSessionExpired)
	// The library opens a new session.
	expiring.waitForState(zk.StateHasSession)
	c.require(expiring.SessionID() != id && expiring.SessionID() != 0, "expected a new session, got %x (previous %x)", expiring.SessionID(), id)
	requireEqual(c, "owner of the new ephemeral", cli.mustStat(expiring.mustCreate(path, "", zk.FlagEphemeral)).EphemeralOwner, expiring.SessionID())
	// Pings alone keep an idle client's session alive.
	requireEqual(c, "owner", cli.mustStat(idleNode).EphemeralOwner, idle.SessionID())
}
