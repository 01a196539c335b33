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
	await(t, events, zk.StateHasSession)
	return client, events
}

func await(t *testing.T, events <-chan zk.Event, state zk.State) {
	t.Helper()
	late := time.After(10 * time.Second)
	for {
		select {
		case event := <-events:
			if event.State == state {
				return
			}
		case <-late:
			t.Fatalf("the client is never %v", state)
		}
	}
}

func create(t *testing.T, client *zk.Conn, path string, flags int32) {
	t.Helper()
	if _, err := client.Create(path, []byte("one"), flags, zk.WorldACL(zk.PermAll)); err != nil {
		t.Fatal(err)
	}
}

func TestHelperLosesAReply(t *testing.T) {
	server := zabraserver.Shared(t)
	client, _ := connect(t, server)
	lost := server.Fault(zabraserver.Fault{Do: "lose-reply", Op: "create", Path: "/a"})
	if _, err := client.Create("/a", []byte("one"), 0, zk.WorldACL(zk.PermAll)); err != zk.ErrConnectionClosed {
		t.Fatalf("the client hears %v", err)
	}
	if server.Tree("/")["/a"] != "one" || len(lost.Hits()) != 1 {
		t.Fatalf("%v, %v", server.Tree("/"), lost.Hits())
	}
	lost.Lift()
	if lost.Hits() != nil {
		t.Fatal("the fault is still there")
	}
}

func TestHelperCutsAndExpiresSessions(t *testing.T) {
	server := zabraserver.Shared(t)
	client, events := connect(t, server)
	create(t, client, "/here", zk.FlagEphemeral)
	server.Disconnect("all")
	await(t, events, zk.StateDisconnected)
	await(t, events, zk.StateHasSession)
	for _, session := range server.Sessions() {
		if len(session.Ephemerals) == 1 && session.Ephemerals[0] == "/here" {
			server.Expire(session.ID)
		}
	}
	await(t, events, zk.StateExpired)
	if left := server.Tree("/"); len(left) != 0 {
		t.Fatal(left)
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

func TestHelperLetsTimePass(t *testing.T) {
	server := zabraserver.Start(t, "--clock", "virtual", "--token", "secret")
	client, _ := connect(t, server)
	create(t, client, "/here", zk.FlagEphemeral)
	server.Fault(zabraserver.Fault{Do: "silence"})
	server.Advance(10 * time.Second)
	if left := server.Tree("/"); len(left) != 0 {
		t.Fatal(left)
	}
	server.LiftFaults()
}

// refused is a testing.TB whose Fatalf panics instead of ending the test.
type refused struct{ testing.TB }

func (refused) Fatalf(format string, values ...any) { panic(fmt.Sprintf(format, values...)) }

func TestHelperRefusesWhatItWouldDrop(t *testing.T) {
	server := zabraserver.Shared(refused{t})
	for wanted, act := range map[string]func(){
		"not 30µs":          func() { server.Advance(30000) },
		"write one of them": func() { server.Fault(zabraserver.Fault{Do: "reset", Always: true, Times: 2}) },
	} {
		func() {
			defer func() {
				if said := fmt.Sprint(recover()); !strings.Contains(said, wanted) {
					t.Errorf("%q is not in %s", wanted, said)
				}
			}()
			act()
		}()
	}
}

func TestHelperStopsALeader(t *testing.T) {
	server := zabraserver.Start(t, "--servers", "3")
	connect(t, server)
	for _, member := range server.Servers() {
		if !member.Leader {
			continue
		}
		server.Member(member.ID, "stop")
		if server.Servers()[member.ID-1].Serving {
			t.Fatalf("server %d is not stopped", member.ID)
		}
		server.Member(member.ID, "start")
		if !server.Servers()[member.ID-1].Serving {
			t.Fatalf("server %d is not back", member.ID)
		}
	}
}

func TestHelperKeepsSpacesApart(t *testing.T) {
	server := zabraserver.Start(t, "--token", "secret")
	ours, theirs := server.Space(), server.Space()
	client, _ := connect(t, theirs)
	ours.Fault(zabraserver.Fault{Do: "silence", Always: true})
	delayed := theirs.Fault(zabraserver.Fault{Do: "delay", Ms: 1, Session: client.SessionID()})
	create(t, client, theirs.Root+"/a", 0)
	ours.Reset()
	if theirs.Tree("/")["/a"] != "one" || len(ours.Sessions()) != 0 || delayed.Hits()[0].Path != "/a" {
		t.Fatal(theirs.Tree("/"), ours.Sessions(), delayed.Hits())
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

func TestHelperKeepsSpacesAndBackslashesInTheCommand(t *testing.T) {
	script := writeScript(t, "exec "+os.Getenv("ZABRA")+` "$@"`)
	for _, command := range []string{script, `sh "` + script + `"`} {
		t.Setenv("ZABRA", command)
		if tree := zabraserver.Start(t).Tree("/"); len(tree) != 0 {
			t.Fatal(tree)
		}
	}
}

// The cleanup of this test returns only if the helper kills the script.
func TestHelperKillsAnUnresponsiveServer(t *testing.T) {
	t.Setenv("ZABRA", writeScript(t, os.Getenv("ZABRA")+` "$@"; kill -STOP $$`))
	zabraserver.Start(t)
}

func TestHelperPartsServersSilently(t *testing.T) {
	server := zabraserver.Start(t, "--servers", "3")
	server.Isolate(1, true)
	server.Cut(2, 3, true)
	for _, member := range server.Servers() {
		if !member.Serving {
			t.Fatalf("server %d has noticed it at once", member.ID)
		}
	}
}
