// This program runs the compat/ scenarios with go-zookeeper/zk. It prints one line per scenario, then "N
// passed, N failed".
package main

import (
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
)

// scenario is a named test. If skip is set, it explains why the library cannot run the test.
type scenario struct {
	name       string
	run        func(*testContext)
	skipReason string
}

func skipScenarios(reason string, names ...string) []scenario {
	var scenarios []scenario
	for _, name := range names {
		scenarios = append(scenarios, scenario{name: name, skipReason: reason})
	}
	return scenarios
}

func allScenarios() []scenario {
	var scenarios []scenario
	scenarios = append(scenarios, znodeScenarios...)
	scenarios = append(scenarios, watchScenarios...)
	scenarios = append(scenarios, sessionScenarios...)
	scenarios = append(scenarios, restartScenarios...)
	scenarios = append(scenarios, multiScenarios...)
	scenarios = append(scenarios, accessScenarios...)
	scenarios = append(scenarios, tlsScenarios...)
	scenarios = append(scenarios, adminScenarios...)
	scenarios = append(scenarios, clientScenarios...)
	scenarios = append(scenarios, useCaseScenarios...)
	return scenarios
}

func matchesFilter(name string, filters []string) bool {
	if len(filters) == 0 {
		return true
	}
	for _, filter := range filters {
		if strings.Contains(name, filter) {
			return true
		}
	}
	return false
}

func main() {
	h, err := newHarness()
	if err != nil {
		fmt.Printf("FAIL start 0: %v\n0 passed, 1 failed\n", err)
		os.Exit(1)
	}
	// Kill all servers if the suite is interrupted or terminated.
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	go func() {
		<-signals
		h.close(false)
		os.Exit(130)
	}()
	passed, failed := 0, 0
	for _, s := range allScenarios() {
		switch {
		case !matchesFilter(s.name, os.Args[1:]):
		case s.skipReason != "":
			fmt.Printf("skip %s: %s\n", s.name, s.skipReason)
		case h.runScenario(s):
			passed++
		default:
			failed++
		}
	}
	h.close(failed == 0)
	fmt.Printf("%d passed, %d failed\n", passed, failed)
	if failed > 0 {
		os.Exit(1)
	}
}
