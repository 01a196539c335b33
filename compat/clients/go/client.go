package main

import (
	"errors"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/go-zookeeper/zk"
)

var openACL = zk.WorldACL(zk.PermAll)

var errPartitioned = errors.New("client is partitioned from the server")

type nopLogger struct{}

func (nopLogger) Printf(string, ...interface{}) {}

// client wraps zk.Conn so that a scenario can disconnect it and wait for its session events.
type client struct {
	*zk.Conn
	c      *testContext
	server *server
	states chan zk.State

	mu          sync.Mutex
	partitioned bool
	conn        net.Conn
}

type dialFunc func(network, address string, timeout time.Duration) (net.Conn, error)

type clientOptions struct {
	timeout           time.Duration
	dial              dialFunc
	address           string
	maxBufferSize     int
	maxConnBufferSize int
	onEvent           func(zk.Event)
}

// dial connects a client and waits for its session.
func (c *testContext) dial(s *server) *client {
	return c.dialWith(s, clientOptions{})
}

func (c *testContext) dialWith(s *server, options clientOptions) *client {
	cli := c.dialAsync(s, options)
	cli.waitForState(zk.StateHasSession)
	return cli
}

// dialAsync starts connecting a client without waiting for its session.
func (c *testContext) dialAsync(s *server, options clientOptions) *client {
	if options.timeout == 0 {
		options.timeout = 20 * time.Second
	}
	if options.dial == nil {
		options.dial = net.DialTimeout
	}
	if options.address == "" {
		options.address = s.address
	}
	if options.maxConnBufferSize == 0 {
		options.maxConnBufferSize = 1536 * 1024
	}
	cli := &client{c: c, server: s, states: make(chan zk.State, 1000)}
	conn, events, err := zk.Connect([]string{options.address}, options.timeout,
		zk.WithDialer(cli.newDialer(options.dial)),
		zk.WithLogger(nopLogger{}),
		zk.WithLogInfo(false),
		zk.WithMaxBufferSize(options.maxBufferSize),
		zk.WithMaxConnBufferSize(options.maxConnBufferSize),
		zk.WithEventCallback(func(event zk.Event) {
			if event.Type == zk.EventSession {
				cli.states <- event.State
			}
			if options.onEvent != nil {
				options.onEvent(event)
			}
		}))
	c.requireNoError(err)
	go func() {
		for range events {
		}
	}()
	cli.Conn = conn
	c.mu.Lock()
	c.clients = append(c.clients, cli)
	c.mu.Unlock()
	return cli
}

// newDialer returns a dialer that fails while the client is partitioned or the server is not serving.
func (cli *client) newDialer(dial dialFunc) zk.Dialer {
	return func(network, address string, timeout time.Duration) (net.Conn, error) {
		cli.mu.Lock()
		partitioned := cli.partitioned
		cli.mu.Unlock()
		if partitioned || !cli.server.isServing() {
			return nil, errPartitioned
		}
		conn, err := dial(network, address, timeout)
		if err == nil {
			cli.mu.Lock()
			cli.conn = conn
			cli.mu.Unlock()
		}
		return conn, err
	}
}

// partition drops the connection without closing the session, and blocks reconnects until heal is called.
func (cli *client) partition() {
	cli.mu.Lock()
	cli.partitioned = true
	conn := cli.conn
	cli.mu.Unlock()
	conn.Close()
	cli.waitForState(zk.StateDisconnected)
}

func (cli *client) heal() {
	cli.mu.Lock()
	cli.partitioned = false
	cli.mu.Unlock()
}

// waitForState waits until the client reports the given state, discarding earlier states.
func (cli *client) waitForState(state zk.State) {
	deadline := time.After(waitTimeout)
	var seen []string
	for {
		select {
		case next := <-cli.states:
			if next == state {
				return
			}
			seen = append(seen, next.String())
		case <-deadline:
			cli.c.fail("did not reach state %v within %v, saw: %s", state, waitTimeout, strings.Join(seen, " "))
		}
	}
}

// mustCreate creates a znode with the open ACL.
func (cli *client) mustCreate(path, data string, flags int32) string {
	name, err := cli.Create(path, []byte(data), flags, openACL)
	if err != nil {
		cli.c.fail("create %s: %v", path, err)
	}
	return name
}

func (cli *client) mustSet(path, data string) *zk.Stat {
	stat, err := cli.Set(path, []byte(data), -1)
	if err != nil {
		cli.c.fail("set %s: %v", path, err)
	}
	return stat
}

func (cli *client) mustGet(path string) string {
	data, _, err := cli.Get(path)
	if err != nil {
		cli.c.fail("get %s: %v", path, err)
	}
	return string(data)
}

func (cli *client) mustStat(path string) *zk.Stat {
	exists, stat, err := cli.Exists(path)
	if err != nil || !exists {
		cli.c.fail("exists %s: %v %v", path, exists, err)
	}
	return stat
}

func (cli *client) mustDelete(path string) {
	if err := cli.Delete(path, -1); err != nil {
		cli.c.fail("delete %s: %v", path, err)
	}
}
