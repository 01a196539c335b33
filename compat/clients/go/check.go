package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"runtime"
	"sync"
	"time"
)

// waitTimeout is the maximum time to wait for an event.
const waitTimeout = 30 * time.Second

// failure is the panic value that aborts a scenario. Any other panic is also reported as a failure.
type failure struct{ reason string }

// testContext is the context of a scenario. It provides the root znode, assertions, and clients that are
// closed when the scenario finishes.
type testContext struct {
	harness *harness
	name    string
	root    string

	mu      sync.Mutex
	clients []*client
}

// capture runs body and returns the failure reason, or an empty string on success.
func (c *testContext) capture(body func()) (reason string) {
	defer func() {
		switch cause := recover().(type) {
		case nil:
		case failure:
			reason = cause.reason
		default:
			reason = fmt.Sprintf("panic: %v", cause)
		}
	}()
	body()
	return ""
}

// fail aborts the scenario. The message is prefixed with the file and line of the calling scenario code.
func (c *testContext) fail(format string, args ...any) {
	location := ""
	for depth := 1; depth < 12; depth++ {
		_, file, line, ok := runtime.Caller(depth)
		if base := filepath.Base(file); ok && base != "check.go" {
			location = fmt.Sprintf("%s:%d: ", base, line)
			break
		}
	}
	panic(failure{location + fmt.Sprintf(format, args...)})
}

func (c *testContext) requireNoError(err error) {
	if err != nil {
		c.fail("%v", err)
	}
}

func (c *testContext) requireErrorIs(err, want error) {
	if !errors.Is(err, want) {
		c.fail("got error %v, want %v", err, want)
	}
}

func requireEqual[T any](c *testContext, label string, got, want T) {
	if !reflect.DeepEqual(got, want) {
		c.fail("%s: got %v, want %v", label, got, want)
	}
}

func (c *testContext) require(condition bool, format string, args ...any) {
	if !condition {
		c.fail(format, args...)
	}
}

// runParallel runs body in n goroutines and fails with the first failure, if any.
func (c *testContext) runParallel(n int, body func(i int)) {
	var wg sync.WaitGroup
	failures := make(chan string, n)
	for i := 0; i < n; i++ {
		wg.Add(1)
		go func(i int) {
			defer wg.Done()
			if reason := c.capture(func() { body(i) }); reason != "" {
				failures <- reason
			}
		}(i)
	}
	wg.Wait()
	select {
	case reason := <-failures:
		panic(failure{reason})
	default:
	}
}

// receive receives one value from a channel, and fails on timeout or if the channel is closed.
func receive[T any](c *testContext, label string, ch <-chan T) T {
	select {
	case value, ok := <-ch:
		if !ok {
			c.fail("%s: channel closed", label)
		}
		return value
	case <-time.After(waitTimeout):
		c.fail("%s: timed out after %v", label, waitTimeout)
	}
	panic("unreachable")
}

// requireEmpty asserts that nothing has arrived, without waiting.
func requireEmpty[T any](c *testContext, label string, ch <-chan T) {
	select {
	case value := <-ch:
		c.fail("%s: unexpectedly received %v", label, value)
	default:
	}
}

// closeClients closes the scenario's clients.
func (c *testContext) closeClients() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, cli := range c.clients {
		cli.Close()
	}
	c.clients = nil
}
