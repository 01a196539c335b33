package example

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"example/zabraserver"
	"github.com/go-zookeeper/zk"
)

// connect returns a connected client and a channel of its subsequent session events.
func connect(t *testing.T, server *zabraserver.Server) (*zk.Conn, <-chan zk.Event) {
	client, events, err := zk.Connect(server.Addresses(), 10*time.Second, zk.WithLogInfo(false))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	waitForState(t, events, zk.StateHasSession)
	return client, events
}

func waitForState(t *testing.T, events <-chan zk.Event, state zk.State) {
	t.Helper()
	timeout := time.After(10 * time.Second)
	for {
		select {
		case event := <-events:
			if event.State == state {
				return
			}
		case <-timeout:
			t.Fatalf("timed out waiting for state %v", state)
		}
	}
}

func create(t *testing.T, client *zk.Conn, path string, flags int32) {
	t.Helper()
	if _, err := client.Create(path, []byte("one"), flags, zk.WorldACL(zk.PermAll)); err != nil {
		t.Fatal(err)
	}
}

func TestHelperDropsReply(t *testing.T) {
	server := zabraserver.Shared(t)
	client, _ := connect(t, server)
	fault := server.Fault(zabraserver.Fault{Do: "lose-reply", Op: "create", Path: "/a"})
	if _, err := client.Create("/a", []byte("one"), 0, zk.WorldACL(zk.PermAll)); err != zk.ErrConnectionClosed {
		t.Fatalf("got error %v, want ErrConnectionClosed", err)
	}
	if server.Tree("/")["/a"] != "one" || len(fault.Hits()) != 1 {
		t.Fatalf("%v, %v", server.Tree("/"), fault.Hits())
	}
	fault.Lift()
	if fault.Hits() != nil {
		t.Fatal("fault was not cleared")
	}
}

func TestHelperDisconnectsAndExpiresSessions(t *testing.T) {
	server := zabraserver.Shared(t)
	client, events := connect(t, server)
	create(t, client, "/here", zk.FlagEphemeral)
	server.Disconnect("all")
	waitForState(t, events, zk.StateDisconnected)
	waitForState(t, events, zk.StateHasSession)
	for _, session := range server.Sessions() {
		if len(session.Ephemerals) == 1 && session.Ephemerals[0] == "/here" {
			server.Expire(session.ID)
		}
	}
	waitForState(t, events, zk.StateExpired)
	if remaining := server.Tree("/"); len(remaining) != 0 {
		t.Fatal(remaining)
	}
}

func TestHelperLoadsAndRollsBack(t *testing.T) {
	server := zabraserver.Shared(t)
	client, _ := connect(t, server)
	server.Load(map[string]any{"/config/name": "blue"})
	before := server.Checkpoint()
	create(t, client, "/config/more", 0)
	server.Rollback(before)
	if tree := server.Tree("/config"); len(tree) != 1 || tree["/config/name"] != "blue" {
		t.Fatal(tree)
	}
	events := server.Events(0)
	if last := events[len(events)-1]; last.What != "deleted" || last.Path != "/config/more" {
		t.Fatalf("%+v", last)
	}
}

func TestHelperAdvancesVirtualClock(t *testing.T) {
	server := zabraserver.Start(t, "--clock", "virtual", "--token", "secret")
	client, _ := connect(t, server)
	create(t, client, "/here", zk.FlagEphemeral)
	server.Fault(zabraserver.Fault{Do: "silence"})
	server.Advance(10 * time.Second)
	if remaining := server.Tree("/"); len(remaining) != 0 {
		t.Fatal(remaining)
	}
	server.LiftFaults()
}

// panickingTB is a testing.TB whose Fatalf panics instead of ending the test.
type panickingTB struct{ testing.TB }

func (panickingTB) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }

func TestHelperRejectsInvalidArguments(t *testing.T) {
	server := zabraserver.Shared(panickingTB{t})
	for want, call := range map[string]func(){
		"but got 30µs":      func() { server.Advance(30000) },
		"write one of them": func() { server.Fault(zabraserver.Fault{Do: "reset", Always: true, Times: 2}) },
	} {
		func() {
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, want) {
					t.Errorf("expected %q in %s", want, got)
				}
			}()
			call()
		}()
	}
}

func TestHelperRestartsLeader(t *testing.T) {
	server := zabraserver.Start(t, "--servers", "3")
	connect(t, server)
	for _, member := range server.Servers() {
		if !member.Leader {
			continue
		}
		server.Member(member.ID, "stop")
		if server.Servers()[member.ID-1].Serving {
			t.Fatalf("server %d did not stop", member.ID)
		}
		server.Member(member.ID, "start")
		if !server.Servers()[member.ID-1].Serving {
			t.Fatalf("server %d did not restart", member.ID)
		}
	}
}

func TestHelperIsolatesSpaces(t *testing.T) {
	server := zabraserver.Start(t, "--token", "secret")
	spaceA, spaceB := server.Space(), server.Space()
	client, _ := connect(t, spaceB)
	spaceA.Fault(zabraserver.Fault{Do: "silence", Always: true})
	delayed := spaceB.Fault(zabraserver.Fault{Do: "delay", Ms: 1, Session: client.SessionID()})
	create(t, client, spaceB.Root+"/a", 0)
	spaceA.Reset()
	if spaceB.Tree("/")["/a"] != "one" || len(spaceA.Sessions()) != 0 || delayed.Hits()[0].Path != "/a" {
		t.Fatal(spaceB.Tree("/"), spaceA.Sessions(), delayed.Hits())
	}
}

// writeScript returns a script whose path has a space and backslashes.
func writeScript(t *testing.T, body string) string {
	script := filepath.Join(t.TempDir(), `My Tools\new\zabra`)
	if err := os.WriteFile(script, []byte("#!/bin/sh\n"+body+"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	return script
}

func TestHelperPreservesSpacesAndBackslashesInCommand(t *testing.T) {
	script := writeScript(t, "exec "+os.Getenv("ZABRA")+` "$@"`)
	for _, command := range []string{script, `sh "` + script + `"`} {
		t.Setenv("ZABRA", command)
		if tree := zabraserver.Start(t).Tree("/"); len(tree) != 0 {
			t.Fatal(tree)
		}
	}
}

func TestHelperPassesOnlyDocumentedNodeOptions(t *testing.T) {
	guard := `[ "$NODE_OPTIONS" = --max-old-space-size=900 ] && `
	t.Setenv("ZABRA", writeScript(t, guard+"exec "+os.Getenv("ZABRA")+` "$@"`))
	t.Setenv("NODE_OPTIONS", "--require /missing.js --max-old-space-size=900")
	zabraserver.Start(t)
}

// The cleanup of this test returns only if the helper kills the script.
func TestHelperKillsAnUnresponsiveServer(t *testing.T) {
	t.Setenv("ZABRA", writeScript(t, os.Getenv("ZABRA")+` "$@"; kill -STOP $$`))
	zabraserver.Start(t)
}

func TestHelperPartitionsServersSilently(t *testing.T) {
	server := zabraserver.Start(t, "--servers", "3")
	server.Isolate(1, true)
	server.Cut(2, 3, true)
	for _, member := range server.Servers() {
		if !member.Serving {
			t.Fatalf("server %d detected the partition immediately", member.ID)
		}
	}
}
