package main

import (
	"fmt"
	"sort"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/go-zookeeper/zk"
)

var useCaseScenarios = []scenario{
	{name: "use.lock", run: useLock},
	{name: "use.lock-lost", run: useLockLost},
	{name: "use.config", run: useConfig},
	{name: "use.leader", run: useLeader},
}

func sequenceSuffix(name string) string { return name[len(name)-10:] }

// firstInQueue returns the path, data and stat of the first node in the queue of a lock.
func (cli *client) firstInQueue(path string) (string, string, *zk.Stat) {
	names, _, err := cli.Children(path)
	cli.c.requireNoError(err)
	cli.c.require(len(names) > 0, "no contenders at %s", path)
	sort.Slice(names, func(i, j int) bool { return sequenceSuffix(names[i]) < sequenceSuffix(names[j]) })
	data, stat, err := cli.Get(path + "/" + names[0])
	cli.c.requireNoError(err)
	return path + "/" + names[0], string(data), stat
}

// writeUnderLock increments the counter without a version check, so only the lock protects it. The writer's
// fencing token, which is the czxid of its lock node, is stored with the counter.
func (cli *client) writeUnderLock(lock, counter, holderID string) {
	_, holder, stat := cli.firstInQueue(lock)
	requireEqual(cli.c, "holder", holder, holderID)
	var count int
	var lastToken int64
	_, err := fmt.Sscanf(cli.mustGet(counter), "%d %d", &count, &lastToken)
	cli.c.requireNoError(err)
	cli.c.require(stat.Czxid > lastToken, "fencing token %x is not greater than %x", stat.Czxid, lastToken)
	cli.mustSet(counter, fmt.Sprintf("%d %d", count+1, stat.Czxid))
}

func useLock(c *testContext) {
	const clients, rounds = 10, 8
	cli := c.setup()
	counter, lockPath := cli.mustCreate(c.root+"/counter", "0 0", zk.FlagPersistent), c.root+"/locks/the-lock"
	var holders atomic.Int32
	c.runParallel(clients, func(i int) {
		worker := c.dial(c.harness.shared)
		lock := zk.NewLock(worker.Conn, lockPath, openACL)
		c.requireErrorIs(lock.Unlock(), zk.ErrNotLocked)
		for round := 0; round < rounds; round++ {
			holderID := fmt.Sprintf("%d/%d", i, round)
			c.requireNoError(lock.LockWithData([]byte(holderID)))
			requireEqual(c, "holders", holders.Add(1), 1)
			c.requireErrorIs(lock.Lock(), zk.ErrDeadlock)
			worker.writeUnderLock(lockPath, counter, holderID)
			holders.Add(-1)
			c.requireNoError(lock.Unlock())
		}
	})
	requireEqual(c, "counter", strings.Fields(cli.mustGet(counter))[0], strconv.Itoa(clients*rounds))
	requireEqual(c, "queue", cli.mustStat(lockPath).NumChildren, 0)
}

// useLockLost checks that when the holder's session expires, the next waiter acquires the lock and the former
// holder can no longer write.
func useLockLost(c *testContext) {
	cli, waiter := c.setup(), c.dial(c.harness.shared)
	expiring := c.dialWith(c.harness.shared, clientOptions{timeout: 2 * time.Second})
	counter, lockPath := cli.mustCreate(c.root+"/counter", "0 0", zk.FlagPersistent), cli.mustCreate(c.root+"/lock", "", zk.FlagPersistent)
	c.requireNoError(zk.NewLock(expiring.Conn, lockPath, openACL).LockWithData([]byte("lost")))
	expiring.writeUnderLock(lockPath, counter, "lost")
	lockNode, _, _ := expiring.firstInQueue(lockPath)
	locked := make(chan error, 1)
	parent := cli.watchChildren(lockPath)
	go func() { locked <- zk.NewLock(waiter.Conn, lockPath, openACL).LockWithData([]byte("next")) }()
	c.requireEvent(parent, zk.EventNodeChildrenChanged, lockPath)
	expiring.partition()
	requireEmpty(c, "acquisition of a held lock", locked)
	c.requireNoError(receive(c, "lock acquisition by the waiter", locked))
	waiter.writeUnderLock(lockPath, counter, "next")
	expiring.heal()
	expiring.waitForState(zk.StateExpired)
	expiring.waitForState(zk.StateHasSession)
	_, err := expiring.Multi(&zk.CheckVersionRequest{Path: lockNode, Version: -1},
		&zk.SetDataRequest{Path: counter, Data: []byte("late"), Version: -1})
	c.requireErrorIs(err, zk.ErrNoNode)
	requireEqual(c, "counter", strings.Fields(cli.mustGet(counter))[0], "2")
}

// useConfig writes each change in one transaction that updates the current value and appends to a change log.
func useConfig(c *testContext) {
	const readers, changes = 25, 80
	writer := c.setup()
	current := writer.mustCreate(c.root+"/current", "0", zk.FlagPersistent)
	log := writer.mustCreate(c.root+"/log", "", zk.FlagPersistent)
	c.runParallel(readers+1, func(i int) {
		if i < readers {
			c.followConfig(c.dial(c.harness.shared), current, log, changes, i%5 == 0)
			return
		}
		for n := 1; n <= changes; n++ {
			_, err := writer.Multi(&zk.SetDataRequest{Path: current, Data: []byte(strconv.Itoa(n)), Version: int32(n - 1)},
				&zk.CreateRequest{Path: log + "/", Data: []byte(strconv.Itoa(n)), Acl: openACL, Flags: zk.FlagSequence})
			c.requireNoError(err)
		}
	})
}

// followConfig uses watches to read every change in order. The current value must never be older than a
// change that has already been read. Some readers lose their connection halfway through.
func (c *testContext) followConfig(cli *client, current, log string, changes int, shouldDisconnect bool) {
	seen, previous := 0, 0
	for seen < changes {
		if shouldDisconnect && seen >= changes/2 {
			shouldDisconnect = false
			cli.partition()
			cli.heal()
			cli.waitForState(zk.StateHasSession)
		}
		names, _, events, err := cli.ChildrenW(log)
		c.requireNoError(err)
		sort.Strings(names)
		if len(names) == seen {
			c.requireEvent(events, zk.EventNodeChildrenChanged, log)
			continue
		}
		c.require(len(names) > seen, "got %d changes after already seeing %d", len(names), seen)
		for _, name := range names[seen:] {
			seen++
			requireEqual(c, "change", cli.mustGet(log+"/"+name), strconv.Itoa(seen))
		}
		value, err := strconv.Atoi(cli.mustGet(current))
		c.requireNoError(err)
		c.require(value >= seen && value >= previous, "stale value %d after change %d and value %d", value, seen, previous)
		previous = value
	}
}

type candidate struct {
	*client
	path   string
	reason string
}

// campaign joins the election queue and returns when this candidate is first in line.
func (cli *client) campaign(queue string) candidate {
	path, err := cli.CreateProtectedEphemeralSequential(queue+"/c-", nil, openACL)
	cli.c.requireNoError(err)
	for {
		names, _, err := cli.Children(queue)
		cli.c.requireNoError(err)
		predecessor := ""
		for _, name := range names {
			if sequenceSuffix(name) < sequenceSuffix(path) && (predecessor == "" || sequenceSuffix(name) > sequenceSuffix(predecessor)) {
				predecessor = name
			}
		}
		if predecessor == "" {
			return candidate{client: cli, path: path}
		}
		exists, _, events, err := cli.ExistsW(queue + "/" + predecessor)
		cli.c.requireNoError(err)
		if exists {
			cli.c.requireEvent(events, zk.EventNodeDeleted, queue+"/"+predecessor)
		}
	}
}

// writeAsLeader performs a write that succeeds only if the candidate is still the leader.
func (leader candidate) writeAsLeader(term string) error {
	_, err := leader.Multi(&zk.CheckVersionRequest{Path: leader.path, Version: 0},
		&zk.SetDataRequest{Path: term, Data: []byte(leader.path), Version: -1})
	return err
}

func useLeader(c *testContext) {
	const candidates = 6
	cli := c.setup()
	queue, term := cli.mustCreate(c.root+"/queue", "", zk.FlagPersistent), cli.mustCreate(c.root+"/term", "", zk.FlagPersistent)
	elected := make(chan candidate, candidates)
	for i := 0; i < candidates; i++ {
		go func() {
			var result candidate
			reason := c.capture(func() {
				result = c.dialWith(c.harness.shared, clientOptions{timeout: 3 * time.Second}).campaign(queue)
			})
			result.reason = reason
			elected <- result
		}()
	}
	token := int64(0)
	var deposed []candidate
	for i := 0; i < candidates; i++ {
		leader := receive(c, "leader election", elected)
		requireEqual(c, "campaign", leader.reason, "")
		czxid := cli.mustStat(leader.path).Czxid
		c.require(czxid > token, "token %x is not greater than %x", czxid, token)
		token = czxid
		for n := 0; n < 10; n++ {
			c.requireNoError(leader.writeAsLeader(term))
		}
		requireEmpty(c, "second leader", elected)
		if i%3 == 1 {
			leader.partition()
			deposed = append(deposed, leader)
		} else {
			leader.Close()
		}
	}
	for _, former := range deposed {
		former.heal()
		former.waitForState(zk.StateExpired)
		former.waitForState(zk.StateHasSession)
		c.requireErrorIs(former.writeAsLeader(term), zk.ErrNoNode)
	}
	requireEqual(c, "leader writes", cli.mustStat(term).Version, candidates*10)
}
