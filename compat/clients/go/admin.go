package main

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/go-zookeeper/zk"
)

var adminScenarios = []scenario{
	{name: "sync-whoami", run: syncNode},
	{name: "config-node", run: configNode},
	{name: "reconfig.standalone", run: reconfigStandalone},
	{name: "words.helpers", run: fourLetterWordHelpers},
}

// syncNode tests only sync, because the library does not support whoAmI.
func syncNode(c *testContext) {
	cli, other := c.setup(), c.dial(c.harness.shared)
	for _, path := range []string{"/", c.root, c.root + "/missing"} {
		name, err := cli.Sync(path)
		c.requireNoError(err)
		requireEqual(c, "path", name, path)
	}
	for i := 0; i < 50; i++ {
		stat := cli.mustSet(c.root, "")
		_, err := other.Sync(c.root)
		c.requireNoError(err)
		requireEqual(c, "version after sync", other.mustStat(c.root).Version, stat.Version)
	}
}

func configNode(c *testContext) {
	cli := c.dial(c.harness.sharedServer(c))
	data, stat, err := cli.Get("/zookeeper/config")
	c.requireNoError(err)
	requireEqual(c, "config of a standalone server", string(data), "")
	requireEqual(c, "version", stat.Version, 0)
	acl, _, err := cli.GetACL("/zookeeper/config")
	c.requireNoError(err)
	requireEqual(c, "acl", acl, zk.WorldACL(zk.PermRead))
	_, err = cli.Set("/zookeeper/config", nil, -1)
	c.requireErrorIs(err, zk.ErrNoAuth)
	children, _, err := cli.Children("/zookeeper")
	c.requireNoError(err)
	c.require(strings.Contains(strings.Join(children, " "), "config"), "children of /zookeeper: %v", children)
	c.requireErrorIs(cli.Delete("/zookeeper/config", -1), zk.ErrBadArguments)
}

func reconfigStandalone(c *testContext) {
	cli := c.dial(c.harness.sharedServer(c))
	_, err := cli.IncrementalReconfig([]string{"server.2=127.0.0.1:2888:3888:participant;2181"}, nil, -1)
	c.requireErrorIs(err, zk.ErrReconfigDisabled)
	_, err = cli.Reconfig([]string{"server.1=127.0.0.1:2888:3888:participant;2181"}, -1)
	c.requireErrorIs(err, zk.ErrReconfigDisabled)

	s := c.harness.startServer(c, c.name, "reconfigEnabled=true")
	defer s.kill()
	cli = c.dial(s)
	_, err = cli.IncrementalReconfig(nil, []string{"2"}, -1)
	// The library has no named error for Unimplemented (-6).
	c.require(err != nil && err.Error() == "unknown error: -6", "unexpected error: %v", err)
}

// fourLetterWordHelpers tests the library's helpers that parse srvr, ruok and cons output with regular
// expressions.
func fourLetterWordHelpers(c *testContext) {
	cli := c.setup()
	servers := []string{c.harness.shared.address}
	oks := zk.FLWRuok(servers, waitTimeout)
	requireEqual(c, "ruok", oks, []bool{true})
	// The library only understands the build date format from before 3.5, so it fails to parse this output.
	stats, ok := zk.FLWSrvr(servers, waitTimeout)
	c.require(!ok && stats[0].Error != nil, "expected srvr parsing to fail, got %+v", stats[0])
	before, zxid, after := c.srvrZxid(), cli.mustSet(c.root, "").Mzxid, c.srvrZxid()
	c.require(before < zxid && zxid <= after, "zxid %x is not between %x and %x", zxid, before, after)

	clients, _ := zk.FLWCons(servers, waitTimeout)
	for _, conn := range clients[0].Clients {
		if conn.SessionID != cli.SessionID() {
			continue
		}
		requireEqual(c, "last operation", conn.LastOperation, "SETD")
		requireEqual(c, "timeout", conn.Timeout, 20000)
		requireEqual(c, "last zxid", conn.Lzxid, cli.mustStat(c.root).Mzxid)
		c.require(conn.Received >= 3 && conn.Sent >= 3, "unexpected packet counts: %+v", conn)
		return
	}
	c.fail("session %x is not in %v", cli.SessionID(), clients[0].Clients)
}

// srvrZxid validates every line of the srvr output and returns the zxid.
func (c *testContext) srvrZxid() int64 {
	text, err := c.harness.shared.sendCommand("srvr")
	c.requireNoError(err)
	match := regexp.MustCompile(`^Zookeeper version: 3\.9\.\d+-[0-9a-f]{40}, built on \d{4}-\d\d-\d\d \d\d:\d\d UTC
Latency min/avg/max: \d+/\d+\.\d+/\d+
Received: \d+
Sent: \d+
Connections: \d+
Outstanding: \d+
Zxid: 0x([0-9a-f]+)
Mode: standalone
Node count: \d+
$`).FindStringSubmatch(text)
	c.require(match != nil, "unexpected srvr output: %q", text)
	zxid, err := strconv.ParseInt(match[1], 16, 64)
	c.requireNoError(err)
	return zxid
}
