package main

import (
	"fmt"

	"github.com/go-zookeeper/zk"
)

var watchScenarios = append([]scenario{
	{name: "watches.data", run: watchesData},
	{name: "watches.exists", run: watchesExists},
	{name: "watches.children", run: watchesChildren},
	{name: "watches.order", run: watchesOrder},
}, skipScenarios("the library does not support addWatch or removeWatches",
	"watches.persistent", "watches.persistent-recursive", "watches.remove")...)

func (cli *client) watchData(path string) <-chan zk.Event {
	_, _, events, err := cli.GetW(path)
	cli.c.requireNoError(err)
	return events
}

func (cli *client) watchExists(path string) <-chan zk.Event {
	_, _, events, err := cli.ExistsW(path)
	cli.c.requireNoError(err)
	return events
}

func (cli *client) watchChildren(path string) <-chan zk.Event {
	_, _, events, err := cli.ChildrenW(path)
	cli.c.requireNoError(err)
	return events
}

func (c *testContext) requireEvent(events <-chan zk.Event, kind zk.EventType, path string) {
	event := receive(c, "event for "+path, events)
	requireEqual(c, "event", event, zk.Event{Type: kind, State: zk.StateSyncConnected, Path: path})
}

func watchesData(c *testContext) {
	cli, other := c.setup(), c.dial(c.harness.shared)
	path := c.root + "/a"
	_, _, _, err := cli.GetW(path)
	c.requireErrorIs(err, zk.ErrNoNode)
	cli.mustCreate(path, "", zk.FlagPersistent)
	first, second := cli.watchData(path), cli.watchData(path)
	requireEmpty(c, "watch", first)
	other.mustSet(path, "changed")
	c.requireEvent(first, zk.EventNodeDataChanged, path)
	c.requireEvent(second, zk.EventNodeDataChanged, path)
	// Watches fire only once, so the next change triggers no event.
	other.mustSet(path, "again")
	third := cli.watchData(path)
	other.mustCreate(path+"/child", "", zk.FlagPersistent)
	_, err = other.SetACL(path, openACL, -1)
	c.requireNoError(err)
	other.mustDelete(path + "/child")
	cli.mustGet(path)
	requireEmpty(c, "data watch after child and ACL changes", third)
	other.mustDelete(path)
	c.requireEvent(third, zk.EventNodeDeleted, path)
}

func watchesExists(c *testContext) {
	cli, other := c.setup(), c.dial(c.harness.shared)
	path := c.root + "/a"
	created := cli.watchExists(path)
	other.mustCreate(path, "", zk.FlagPersistent)
	c.requireEvent(created, zk.EventNodeCreated, path)
	changed := cli.watchExists(path)
	other.mustSet(path, "")
	c.requireEvent(changed, zk.EventNodeDataChanged, path)
	deleted := cli.watchExists(path)
	other.mustDelete(path)
	c.requireEvent(deleted, zk.EventNodeDeleted, path)
	// If one transaction creates and deletes the node, the watch reports the create.
	transient := cli.watchExists(path)
	_, err := other.Multi(&zk.CreateRequest{Path: path, Acl: openACL}, &zk.DeleteRequest{Path: path, Version: -1})
	c.requireNoError(err)
	c.requireEvent(transient, zk.EventNodeCreated, path)
}

func watchesChildren(c *testContext) {
	cli, other := c.setup(), c.dial(c.harness.shared)
	path := c.root + "/a"
	cli.mustCreate(path, "", zk.FlagPersistent)
	added := cli.watchChildren(path)
	other.mustCreate(path+"/b", "", zk.FlagPersistent)
	c.requireEvent(added, zk.EventNodeChildrenChanged, path)
	removed := cli.watchChildren(path)
	other.mustSet(path+"/b", "data of a child")
	other.mustCreate(path+"/b/c", "", zk.FlagPersistent)
	other.mustDelete(path + "/b/c")
	other.mustSet(path, "own data")
	cli.mustGet(path)
	requireEmpty(c, "child watch after data and grandchild changes", removed)
	other.mustDelete(path + "/b")
	c.requireEvent(removed, zk.EventNodeChildrenChanged, path)
	parent, childWatch := cli.watchChildren(c.root), cli.watchChildren(path)
	other.mustDelete(path)
	c.requireEvent(childWatch, zk.EventNodeDeleted, path)
	c.requireEvent(parent, zk.EventNodeChildrenChanged, c.root)
}

// watchesOrder checks that a watch event arrives before any reply that reflects that change or a later one.
func watchesOrder(c *testContext) {
	const rounds = 300
	cli, other := c.setup(), c.dial(c.harness.shared)
	path, flag := c.root+"/a", c.root+"/flag"
	cli.mustCreate(path, "0", zk.FlagPersistent)
	cli.mustCreate(flag, "0", zk.FlagPersistent)
	for round := 1; round <= rounds; round++ {
		events := cli.watchData(path)
		value := fmt.Sprint(round)
		done := make(chan string, 1)
		go func() {
			done <- c.capture(func() {
				other.mustSet(path, value)
				other.mustSet(flag, value)
			})
		}()
		for cli.mustGet(flag) != value {
		}
		select {
		case event := <-events:
			requireEqual(c, "event", event.Type, zk.EventNodeDataChanged)
		default:
			c.fail("round %d: reply arrived before the event for an earlier change", round)
		}
		requireEqual(c, "writer", receive(c, "writer", done), "")
		// The same ordering applies to the client's own writes.
		events = cli.watchData(path)
		cli.mustSet(path, "own")
		select {
		case event := <-events:
			requireEqual(c, "event", event.Type, zk.EventNodeDataChanged)
		default:
			c.fail("round %d: reply arrived before the event for the client's own write", round)
		}
	}
}
