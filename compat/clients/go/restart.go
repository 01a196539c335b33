package main

import (
	"fmt"
	"syscall"
	"time"

	"github.com/go-zookeeper/zk"
)

var restartScenarios = []scenario{
	{name: "sessions.reconnect-restart", run: sessionsReconnectRestart},
	{name: "sessions.restart-terminated", run: sessionsRestartTerminated},
}

// sessionsReconnectRestart checks that a server that is killed and restarted on the same data directory
// recovers the tree, the sessions and their ephemeral nodes. Clients re-register their watches.
func sessionsReconnectRestart(c *testContext) { testRestart(c, syscall.SIGKILL) }

func sessionsRestartTerminated(c *testContext) { testRestart(c, syscall.SIGTERM) }

func testRestart(c *testContext, sig syscall.Signal) {
	s := c.harness.startServer(c, c.name, "tickTime=500")
	defer s.kill()
	writer, cli := c.dial(s), c.dialWith(s, clientOptions{timeout: 10 * time.Second})
	abandoned := c.dialWith(s, clientOptions{timeout: 2 * time.Second})
	writer.mustCreate(c.root, "", zk.FlagPersistent)
	data := writer.mustCreate(c.root+"/data", "before", zk.FlagPersistent)
	secret, err := writer.Create(c.root+"/secret", []byte("hidden"), zk.FlagPersistent, zk.DigestACL(zk.PermAll, "ann", "pw"))
	c.requireNoError(err)
	c.requireNoError(cli.AddAuth("digest", []byte("ann:pw")))
	ownPath := cli.mustCreate(c.root+"/own", "", zk.FlagEphemeral)
	abandonedNode := abandoned.mustCreate(c.root+"/lost", "", zk.FlagEphemeral)
	changed, parent := cli.watchData(data), cli.watchChildren(c.root)
	created := cli.watchExists(c.root + "/created")
	for i := 0; i < 200; i++ {
		writer.mustCreate(c.root+"/n-", fmt.Sprint(i), zk.FlagSequence)
	}
	c.requireEvent(parent, zk.EventNodeChildrenChanged, c.root)
	parent = cli.watchChildren(c.root)
	names, stat, err := writer.Children(c.root)
	c.requireNoError(err)
	id, writerID := cli.SessionID(), writer.SessionID()

	abandoned.partition()
	s.signal(sig)
	cli.waitForState(zk.StateDisconnected)
	writer.waitForState(zk.StateDisconnected)
	requireEmpty(c, "watch while the server is down", changed)
	c.requireNoError(s.start())
	cli.waitForState(zk.StateHasSession)
	writer.waitForState(zk.StateHasSession)
	requireEqual(c, "session", cli.SessionID(), id)
	requireEqual(c, "session", writer.SessionID(), writerID)
	requireEqual(c, "owner", writer.mustStat(ownPath).EphemeralOwner, id)
	requireEqual(c, "data", cli.mustGet(data), "before")
	// The library resends its credentials automatically after reconnecting.
	requireEqual(c, "ACL-protected data", cli.mustGet(secret), "hidden")

	// A session that does not reconnect expires, even though it was created before the restart.
	if exists, _, events, err := writer.ExistsW(abandonedNode); exists {
		c.requireNoError(err)
		c.requireEvent(events, zk.EventNodeDeleted, abandonedNode)
	}
	c.requireEvent(parent, zk.EventNodeChildrenChanged, c.root)
	after, afterStat, err := writer.Children(c.root)
	c.requireNoError(err)
	requireEqual(c, "children", len(after), len(names)-1)
	requireEqual(c, "cversion", afterStat.Cversion, stat.Cversion+1)
	requireEmpty(c, "watch on an unchanged znode", changed)
	writer.mustSet(data, "after")
	c.requireEvent(changed, zk.EventNodeDataChanged, data)
	writer.mustCreate(c.root+"/created", "", zk.FlagPersistent)
	c.requireEvent(created, zk.EventNodeCreated, c.root+"/created")
	requireEqual(c, "sequence", writer.mustCreate(c.root+"/n-", "", zk.FlagSequence), fmt.Sprintf("%s/n-%010d", c.root, 205))
}
