package main

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"time"
)

const scenarioTimeout = 60 * time.Second

// harness holds the state that scenarios share: the temporary directory and the shared server.
type harness struct {
	dir     string
	mu      sync.Mutex
	servers []*server
	shared  *server
}

func newHarness() (*harness, error) {
	dir, err := os.MkdirTemp("", "zabra-go-")
	if err != nil {
		return nil, err
	}
	return &harness{dir: dir}, nil
}

// close kills all servers. The directory with their logs is removed only if the run succeeded.
func (h *harness) close(removeDir bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.servers {
		s.kill()
	}
	if removeDir {
		os.RemoveAll(h.dir)
	} else {
		fmt.Fprintf(os.Stderr, "logs saved in %s\n", h.dir)
	}
}

// sharedServer returns the server that most scenarios share, starting it on first use. Its short tickTime
// allows short session timeouts.
func (h *harness) sharedServer(c *testContext) *server {
	if h.shared == nil {
		h.shared = h.startServer(c, "common", "tickTime=500", "maxSessionTimeout=40000",
			"extendedTypesEnabled=true", "-Dznode.container.checkIntervalMs=200")
	}
	return h.shared
}

func (h *harness) startServer(c *testContext, name string, lines ...string) *server {
	s, err := newServer(filepath.Join(h.dir, name), lines)
	c.requireNoError(err)
	h.mu.Lock()
	h.servers = append(h.servers, s)
	h.mu.Unlock()
	c.requireNoError(s.start())
	return s
}

// runScenario runs a scenario, prints its result line and reports whether it passed.
func (h *harness) runScenario(s scenario) bool {
	c := &testContext{harness: h, name: s.name, root: "/" + strings.ReplaceAll(s.name, ".", "-")}
	start := time.Now()
	done := make(chan string, 1)
	go func() { done <- c.capture(func() { s.run(c) }) }()
	var reason string
	select {
	case reason = <-done:
	case <-time.After(scenarioTimeout):
		reason = "timed out; stack traces are in " + h.writeStacks(s.name)
	}
	c.closeClients()
	elapsedMs := time.Since(start).Milliseconds()
	if reason == "" {
		fmt.Printf("ok %s %d\n", s.name, elapsedMs)
		return true
	}
	fmt.Printf("FAIL %s %d: %s\n", s.name, elapsedMs, strings.ReplaceAll(reason, "\n", " "))
	return false
}

func (h *harness) writeStacks(name string) string {
	stacks := make([]byte, 1<<20)
	stacks = stacks[:runtime.Stack(stacks, true)]
	file := filepath.Join(h.dir, name+".stacks")
	os.WriteFile(file, stacks, 0o644)
	return file
}
