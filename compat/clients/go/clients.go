package main

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/go-zookeeper/zk"
)

var clientScenarios = []scenario{
	{name: "clients.many", run: clientsMany},
	{name: "clients.one-connection", run: clientsOneConnection},
}

// increment adds one to a shared counter with a conditional write, retrying on version conflicts.
func (cli *client) increment(path string) {
	for {
		data, stat, err := cli.Get(path)
		cli.c.requireNoError(err)
		n, err := strconv.Atoi(string(data))
		cli.c.requireNoError(err)
		_, err = cli.Set(path, []byte(strconv.Itoa(n+1)), stat.Version)
		if err == nil {
			return
		}
		cli.c.requireErrorIs(err, zk.ErrBadVersion)
	}
}

func clientsMany(c *testContext) {
	const clients, rounds = 64, 6
	cli := c.setup()
	counter := cli.mustCreate(c.root+"/shared", "0", zk.FlagPersistent)
	queue := cli.mustCreate(c.root+"/queue", "", zk.FlagPersistent)
	membersPath := cli.mustCreate(c.root+"/alive", "", zk.FlagPersistent)
	pool := make([]*client, clients)
	c.runParallel(clients, func(i int) { pool[i] = c.dial(c.harness.shared) })
	c.runParallel(clients, func(i int) {
		worker := pool[i]
		ownPath := worker.mustCreate(fmt.Sprintf("%s/own-%d", c.root, i), "", zk.FlagPersistent)
		worker.mustCreate(fmt.Sprintf("%s/%d", membersPath, i), "", zk.FlagEphemeral)
		for round := 1; round <= rounds; round++ {
			watch := worker.watchData(ownPath)
			worker.mustSet(ownPath, strconv.Itoa(round))
			c.requireEvent(watch, zk.EventNodeDataChanged, ownPath)
			worker.increment(counter)
			worker.mustCreate(queue+"/n-", strconv.Itoa(i), zk.FlagSequence)
			_, err := worker.Multi(&zk.CheckVersionRequest{Path: ownPath, Version: int32(round)},
				&zk.CreateRequest{Path: fmt.Sprintf("%s/r%d", ownPath, round), Acl: openACL})
			c.requireNoError(err)
			_, err = worker.Multi(&zk.DeleteRequest{Path: ownPath, Version: -1}, &zk.DeleteRequest{Path: counter, Version: -1})
			c.requireErrorIs(err, zk.ErrNotEmpty)
		}
		switch i % 4 {
		case 0:
			worker.Close()
		case 1:
			worker.partition()
			worker.heal()
			worker.waitForState(zk.StateHasSession)
			requireEqual(c, "data after reconnect", worker.mustGet(ownPath), strconv.Itoa(rounds))
		}
	})
	requireEqual(c, "shared counter", cli.mustGet(counter), strconv.Itoa(clients*rounds))
	queued, stat, err := cli.Children(queue)
	c.requireNoError(err)
	requireEqual(c, "queue", len(queued), clients*rounds)
	requireEqual(c, "cversion of the queue", stat.Cversion, clients*rounds)
	for i := 0; i < clients; i++ {
		ownPath := fmt.Sprintf("%s/own-%d", c.root, i)
		requireEqual(c, "data", cli.mustGet(ownPath), strconv.Itoa(rounds))
		requireEqual(c, "children", cli.mustStat(ownPath).NumChildren, rounds)
		exists, stat, err := cli.Exists(fmt.Sprintf("%s/%d", membersPath, i))
		c.requireNoError(err)
		requireEqual(c, fmt.Sprintf("ephemeral of client %d exists", i), exists, i%4 != 0)
		c.require(!exists || stat.EphemeralOwner == pool[i].SessionID(), "ephemeral %d has unexpected owner %x", i, stat.EphemeralOwner)
	}
}

// clientsOneConnection shares one connection among many goroutines. Each reply must reach its caller, in
// request order.
func clientsOneConnection(c *testContext) {
	const workers, rounds = 100, 30
	cli := c.setup()
	c.runParallel(workers, func(i int) {
		path := cli.mustCreate(fmt.Sprintf("%s/%d", c.root, i), "", zk.FlagPersistent)
		last := int64(0)
		for round := 0; round < rounds; round++ {
			value := fmt.Sprintf("%d of %d", round, i)
			stat := cli.mustSet(path, value)
			c.require(stat.Mzxid > last, "zxid %x is not greater than %x", stat.Mzxid, last)
			last = stat.Mzxid
			requireEqual(c, "data", cli.mustGet(path), value)
			_, _, err := cli.Get(path + "/missing")
			if !errors.Is(err, zk.ErrNoNode) {
				c.fail("unexpected error: %v", err)
			}
		}
	})
	requireEqual(c, "children", cli.mustStat(c.root).NumChildren, workers)
}
