// Package zabraserver runs a ZooKeeper-compatible test server with fault injection. Require it as a
// module, or copy this file into a directory named zabraserver in your module:
//
//	func TestLock(t *testing.T) {
//		server := zabraserver.Shared(t)
//		server.Fault(zabraserver.Fault{Do: "lose-reply", Op: "create"})
//		client, _, err := zk.Connect(server.Addresses(), 10*time.Second)
//
// The helper runs the command in the ZABRA environment variable, or else zabra from the PATH, or else a
// locally installed npm package. It never downloads anything.
// If the server rejects a request, the test fails with the server's error message.
package zabraserver

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"
)

// Server is a running server, or a space on a server, bound to one test.
type Server struct {
	ConnectString string `json:"connectString"`
	Control       string `json:"control"`
	Root          string `json:"root"` // root znode of a space, such as /space-1
	t             testing.TB
	seen          *int // number of the last event that readNewEvents returned
	stop          func()
	token         string // value of --token, sent with every control request
}

// Session is a client session. Its ID is hexadecimal, such as 0x10000ec4e6d0000.
type Session struct {
	ID         string   `json:"id"`
	Server     int      `json:"server"`
	Connected  bool     `json:"connected"`
	Address    string   `json:"address"`
	TimeoutMs  int      `json:"timeoutMs"`
	SilentMs   int      `json:"silentMs"`
	Watches    int      `json:"watches"`
	Ephemerals []string `json:"ephemerals"`
}

// Event is an entry in the server's event log. What is the type: connected, disconnected, expired, created, changed, deleted, fault, …
type Event struct {
	N       int    `json:"n"`
	AtMs    int    `json:"atMs"`
	What    string `json:"what"`
	Session string `json:"session"`
	Path    string `json:"path"`
	Server  int    `json:"server"`
}

// Member is one server in an ensemble.
type Member struct {
	ID            int    `json:"id"`
	ConnectString string `json:"connectString"`
	Serving       bool   `json:"serving"`
	Leader        bool   `json:"leader"`
}

// Fault defines a fault that applies to requests that match Op, Path, Session and Server.
type Fault struct {
	Do      string  // lose-reply, drop-request, reset, silence, delay, error, delay-event, slow-disk or full-disk
	Op      string  // create, set, get, …
	Path    string  // /locks/* or /locks/**
	Session any     // session ID: the client's SessionID(), or a string
	Server  int     // server ID in an ensemble
	Ms      int     // delay in milliseconds, for delay, delay-event and slow-disk
	Code    string  // error name for the error fault, such as ConnectionLoss
	Times   int     // how many times the fault triggers (default 1)
	Always  bool    // trigger until the fault is cleared
	Share   float64 // probability that a matching request triggers the fault (default 1)
}

// ActiveFault is a handle for an injected fault.
type ActiveFault struct {
	ID     string
	server *Server
}

// Hit records one occasion on which a fault triggered.
type Hit struct {
	Session string `json:"session"`
	Op      string `json:"op"`
	Path    string `json:"path"`
	AtMs    int    `json:"atMs"`
}

// Start runs a server for one test, with `zabra dev` options such as "--servers", "3" or the setting
// "-DenforceQuota=true".
func Start(t testing.TB, options ...string) *Server {
	t.Helper()
	server, err := start(options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.stop)
	return server.bindTo(t)
}

var shared = sync.OnceValues(func() (*Server, error) { return start(nil) })

// Shared returns a server that has been reset. All tests in a package share it, so they must not run in parallel.
func Shared(t testing.TB) *Server {
	t.Helper()
	server, err := shared()
	if err != nil {
		t.Fatal(err)
	}
	bound := server.bindTo(t)
	bound.Reset()
	return bound
}

var sharedBySpaces = sync.OnceValues(func() (*Server, error) { return start(nil) })

// SharedSpace returns a new space for a test that runs in parallel. All such tests in a package share one server.
func SharedSpace(t testing.TB) *Server {
	t.Helper()
	server, err := sharedBySpaces()
	if err != nil {
		t.Fatal(err)
	}
	parent := *server
	parent.t = t
	return parent.Space()
}

// Space creates a space with its own root znode, and removes it when the test ends. Operations on a space affect only its
// own clients and znodes.
func (s *Server) Space() *Server {
	s.t.Helper()
	space := struct {
		Server
		ID string
	}{Server: Server{seen: new(int), token: s.token}}
	s.call("POST", "/spaces", nil, &space)
	s.t.Cleanup(func() { s.call("DELETE", "/spaces/"+space.ID, nil, nil) })
	return space.bindTo(s.t)
}

// bindTo returns a copy of the server that is bound to t and logs the server's events if the test fails.
func (s Server) bindTo(t testing.TB) *Server {
	s.t = t
	s.readNewEvents()
	t.Cleanup(func() {
		if t.Failed() {
			for _, event := range s.readNewEvents() {
				t.Logf("%+v", event)
			}
		}
	})
	return &s
}

// readNewEvents returns the events since the last call.
func (s *Server) readNewEvents() []Event {
	events := s.Events(*s.seen)
	if len(events) > 0 {
		*s.seen = events[len(events)-1].N
	}
	return events
}

const stopTimeout = 5 * time.Second

var (
	quoted   = regexp.MustCompile(`"([^"]*)"|'([^']*)'|\\( )`)
	argument = regexp.MustCompile(`(?:` + quoted.String() + `|\S)+`)
)

// parseCommand splits at spaces outside quotes, unless the whole text names a file. A backslash escapes only a space.
func parseCommand(text string) (command []string) {
	if file, err := os.Stat(text); err == nil && !file.IsDir() {
		return []string{text}
	}
	for _, found := range argument.FindAllString(text, -1) {
		command = append(command, quoted.ReplaceAllString(found, "$1$2$3"))
	}
	return command
}

// waitOrKill waits for the process to exit, and kills it after stopTimeout.
func waitOrKill(process *exec.Cmd) {
	timer := time.AfterFunc(stopTimeout, func() {
		if runtime.GOOS == "windows" { // On Windows, the server is a child of zabra.cmd.
			exec.Command("taskkill", "/F", "/T", "/PID", fmt.Sprint(process.Process.Pid)).Run()
		}
		process.Process.Kill()
	})
	defer timer.Stop()
	process.Wait()
}

// installHint explains how to get the executable for this platform.
func installHint() string {
	platform := strings.NewReplacer("windows", "win32", "amd64", "x64").Replace(runtime.GOOS + "-" + runtime.GOARCH)
	if runtime.GOOS == "windows" {
		platform += ".exe"
	}
	return "get the executable zabra-<version>-" + platform + " from the Zabra release, or build it with " +
		"`npm run binary` in a Zabra checkout; make it executable, and then set ZABRA to its absolute path " +
		"or put it on the PATH as zabra"
}

func findCommand() ([]string, error) {
	if command := parseCommand(os.Getenv("ZABRA")); len(command) > 0 {
		return command, nil
	}
	if _, err := exec.LookPath("zabra"); err == nil {
		return []string{"zabra"}, nil
	}
	if _, err := exec.LookPath("npx"); err == nil {
		return []string{"npx", "--no", "--offline", "--", "zabra"}, nil
	}
	return nil, fmt.Errorf("cannot find zabra; %s", installHint())
}

func start(options []string) (*Server, error) {
	command, err := findCommand()
	if err != nil {
		return nil, err
	}
	command = append(append(command, "dev"), options...)
	process := exec.Command(command[0], command[1:]...)
	process.Stderr = os.Stderr
	// The server exits when its standard input closes, so it never outlives this process.
	input, err := process.StdinPipe()
	if err != nil {
		return nil, err
	}
	output, err := process.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := process.Start(); err != nil {
		return nil, fmt.Errorf("%w; %s", err, installHint())
	}
	line, _ := bufio.NewReader(output).ReadBytes('\n')
	server := &Server{seen: new(int), stop: func() { input.Close(); waitOrKill(process) }}
	for i, arg := range options {
		if value, found := strings.CutPrefix(arg, "--token="); found {
			server.token = value
		} else if arg == "--token" && i+1 < len(options) {
			server.token = options[i+1]
		}
	}
	if json.Unmarshal(line, server) != nil {
		err := fmt.Errorf("%s: %v; see its standard error for details", strings.Join(command, " "), process.Wait())
		if command[0] == "npx" {
			err = fmt.Errorf("%w; if zabra is not installed, %s", err, installHint())
		}
		return nil, err
	}
	return server, nil
}

// Addresses returns host:port of each server. go-zookeeper/zk has no chroot support, so in a space, prefix your paths with Root.
func (s *Server) Addresses() []string {
	return strings.Split(strings.TrimSuffix(s.ConnectString, s.Root), ",")
}

// formatSessionID formats a session ID for the control API.
func formatSessionID(session any) string {
	if number, isNumber := session.(int64); isNumber {
		return fmt.Sprintf("%#x", uint64(number))
	}
	return fmt.Sprint(session)
}

// Sessions returns all sessions that have not ended.
func (s *Server) Sessions() (found []Session) {
	s.t.Helper()
	s.call("GET", "/sessions", nil, &found)
	return
}

// Expire expires a session immediately, as if it had timed out. Pass the client's SessionID(), a string ID, or "all".
func (s *Server) Expire(session any) {
	s.t.Helper()
	s.call("POST", "/sessions/"+formatSessionID(session)+"/expire", nil, nil)
}

// Disconnect closes a session's connection. The session stays alive. Pass "all" to disconnect every session.
func (s *Server) Disconnect(session any) {
	s.t.Helper()
	s.call("POST", "/sessions/"+formatSessionID(session)+"/disconnect", nil, nil)
}

// Fault injects a fault.
func (s *Server) Fault(fault Fault) *ActiveFault {
	s.t.Helper()
	if fault.Always && fault.Times != 0 {
		s.t.Fatalf("the fault sets both Always and Times: %d; write one of them", fault.Times)
	}
	definition, on := map[string]any{"do": fault.Do}, map[string]any{}
	add := func(to map[string]any, name string, value any, isSet bool) {
		if isSet {
			to[name] = value
		}
	}
	add(on, "op", fault.Op, fault.Op != "")
	add(on, "path", fault.Path, fault.Path != "")
	add(on, "session", formatSessionID(fault.Session), fault.Session != nil && fault.Session != "")
	add(on, "server", fault.Server, fault.Server != 0)
	add(definition, "on", on, len(on) > 0)
	add(definition, "ms", fault.Ms, fault.Ms != 0)
	add(definition, "code", fault.Code, fault.Code != "")
	add(definition, "times", fault.Times, fault.Times != 0 || fault.Always)
	add(definition, "share", fault.Share, fault.Share != 0)
	added := &ActiveFault{server: s}
	s.call("POST", "/faults", definition, added)
	return added
}

// Hits returns one entry for each time the fault triggered, or nil after the fault is cleared.
func (f *ActiveFault) Hits() []Hit {
	f.server.t.Helper()
	var faults []struct {
		ID   string
		Hits []Hit
	}
	f.server.call("GET", "/faults", nil, &faults)
	for _, each := range faults {
		if each.ID == f.ID {
			return each.Hits
		}
	}
	return nil
}

// Lift clears the fault.
func (f *ActiveFault) Lift() {
	f.server.t.Helper()
	f.server.call("DELETE", "/faults/"+f.ID, nil, nil)
}

// LiftFaults clears all faults.
func (s *Server) LiftFaults() {
	s.t.Helper()
	s.call("DELETE", "/faults", nil, nil)
}

// Tree returns the znodes below a path. Each value is a string, {"base64": "AAE="}, or {"data": "x", "ephemeral": "0x1…"}.
func (s *Server) Tree(path string) (found map[string]any) {
	s.t.Helper()
	s.call("GET", "/tree?path="+url.QueryEscape(path), nil, &found)
	return
}

// Load creates or updates znodes, and creates missing parents. It takes the format that Tree returns.
func (s *Server) Load(tree map[string]any) {
	s.t.Helper()
	s.call("PUT", "/tree", tree, nil)
}

// Reset deletes all znodes, clears all faults and brings all servers back online. Clients stay connected.
func (s *Server) Reset() {
	s.t.Helper()
	s.call("POST", "/reset", nil, nil)
}

// Checkpoint saves the znodes and returns a checkpoint ID for Rollback.
func (s *Server) Checkpoint() string {
	s.t.Helper()
	var saved struct{ ID string }
	s.call("POST", "/checkpoint", nil, &saved)
	return saved.ID
}

// Rollback restores the znodes of a checkpoint. Clients stay connected.
func (s *Server) Rollback(checkpoint string) {
	s.t.Helper()
	s.call("POST", "/rollback/"+checkpoint, nil, nil)
}

// Advance advances the virtual clock. The server must have been started with "--clock", "virtual".
func (s *Server) Advance(duration time.Duration) {
	s.t.Helper()
	if duration%time.Millisecond != 0 {
		s.t.Fatalf("Advance requires whole milliseconds, but got %v; use a duration such as 30*time.Second", duration)
	}
	s.call("POST", fmt.Sprintf("/clock/advance?ms=%d", duration.Milliseconds()), nil, nil)
}

// Events returns the events after event number since.
func (s *Server) Events(since int) (found []Event) {
	s.t.Helper()
	s.call("GET", fmt.Sprintf("/events?since=%d", since), nil, &found)
	return
}

// Servers lists the servers.
func (s *Server) Servers() (found []Member) {
	s.t.Helper()
	s.call("GET", "/servers", nil, &found)
	return
}

// Member runs an operation on one server: stop, start, pause, resume, isolate or rejoin.
func (s *Server) Member(id int, operation string) {
	s.t.Helper()
	s.call("POST", fmt.Sprintf("/servers/%d/%s", id, operation), nil, nil)
}

// Isolate partitions a server from all other servers until "rejoin". If silent, packets are dropped and connections stay open.
func (s *Server) Isolate(id int, silent bool) {
	s.t.Helper()
	s.Member(id, fmt.Sprintf("isolate?silent=%t", silent))
}

// Cut partitions two servers from each other until you run "rejoin" on either one.
func (s *Server) Cut(id, other int, silent bool) {
	s.t.Helper()
	s.Member(id, fmt.Sprintf("cut?from=%d&silent=%t", other, silent))
}

// The control API is local, so this client ignores proxy settings.
var client = &http.Client{Transport: &http.Transport{}, Timeout: time.Minute}

func (s *Server) call(method, path string, body, result any) {
	s.t.Helper()
	var sent io.Reader
	if body != nil {
		text, err := json.Marshal(body)
		if err != nil {
			s.t.Fatal(err)
		}
		sent = bytes.NewReader(text)
	}
	request, err := http.NewRequest(method, s.Control+path, sent)
	if err != nil {
		s.t.Fatal(err)
	}
	if s.token != "" {
		request.Header.Set("Authorization", "Bearer "+s.token)
	}
	response, err := client.Do(request)
	if err != nil {
		s.t.Fatal(err)
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	if response.StatusCode >= 400 {
		s.t.Fatalf("%s %s: %s", method, path, text)
	}
	if result != nil {
		if err := json.Unmarshal(text, result); err != nil {
			s.t.Fatal(err)
		}
	}
}
