package main

import (
	"fmt"
	"io"
	"math/rand"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"
)

const startTimeout = 60 * time.Second

// server is a process started by the launcher, with a dedicated directory and port.
type server struct {
	dir        string
	address    string
	properties string
	mu         sync.Mutex
	cmd        *exec.Cmd
	exited     chan struct{}
	serving    bool
}

// newServer writes a zoo.cfg with the common settings followed by the given lines. Lines that start with -D
// are passed as system properties instead.
func newServer(dir string, lines []string) (*server, error) {
	if err := os.MkdirAll(filepath.Join(dir, "data"), 0o755); err != nil {
		return nil, err
	}
	port, err := freePort()
	if err != nil {
		return nil, err
	}
	s := &server{dir: dir, address: fmt.Sprintf("127.0.0.1:%d", port)}
	config := []string{
		"dataDir=" + filepath.Join(dir, "data"),
		fmt.Sprintf("clientPort=%d", port),
		"clientPortAddress=127.0.0.1",
		"admin.enableServer=false",
		"4lw.commands.whitelist=*",
		"maxClientCnxns=0",
	}
	for _, line := range lines {
		if strings.HasPrefix(line, "-D") {
			s.properties += " " + line
		} else {
			config = append(config, line)
		}
	}
	return s, os.WriteFile(s.configFile(), []byte(strings.Join(config, "\n")+"\n"), 0o644)
}

func (s *server) configFile() string { return filepath.Join(s.dir, "zoo.cfg") }

// start runs the launcher and waits until the server is serving requests. Calling it after kill restarts the
// server in the same directory.
func (s *server) start() error {
	launcher, err := filepath.Abs(os.Getenv("ZK_LAUNCH"))
	if err != nil {
		return err
	}
	log, err := os.OpenFile(filepath.Join(s.dir, "log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(launcher, s.configFile())
	cmd.Env = append(os.Environ(), "ZK_PROPS="+os.Getenv("ZK_PROPS")+s.properties)
	cmd.Dir, cmd.Stdout, cmd.Stderr = s.dir, log, log
	// Use a new process group so that signals reach the server even if the launcher does not exec it.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		return err
	}
	exited := make(chan struct{})
	go func() { cmd.Wait(); close(exited) }()
	s.mu.Lock()
	s.cmd, s.exited = cmd, exited
	s.mu.Unlock()
	if err := s.waitUntilServing(exited); err != nil {
		s.kill()
		return fmt.Errorf("%s: %v: %s", launcher, err, s.lastLogLine())
	}
	s.setServing(true)
	return nil
}

func (s *server) waitUntilServing(exited <-chan struct{}) error {
	for deadline := time.Now().Add(startTimeout); time.Now().Before(deadline); {
		if text, err := s.sendCommand("srvr"); err == nil && strings.Contains(text, "Mode: ") {
			return nil
		}
		select {
		case <-exited:
			return fmt.Errorf("server exited")
		case <-time.After(50 * time.Millisecond):
		}
	}
	return fmt.Errorf("not serving after %v", startTimeout)
}

// kill sends SIGKILL to the server and waits for it to exit.
func (s *server) kill() { s.signal(syscall.SIGKILL) }

func (s *server) signal(sig syscall.Signal) {
	s.setServing(false)
	s.mu.Lock()
	cmd, exited := s.cmd, s.exited
	s.cmd = nil
	s.mu.Unlock()
	if cmd == nil {
		return
	}
	syscall.Kill(-cmd.Process.Pid, sig)
	<-exited
}

func (s *server) setServing(serving bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.serving = serving
}

// isServing reports whether clients may dial. A server that is still starting may accept a ConnectRequest and
// never reply, which blocks this library for a minute.
func (s *server) isServing() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.serving
}

// sendCommand sends a four-letter command and returns the response.
func (s *server) sendCommand(command string) (string, error) {
	conn, err := net.DialTimeout("tcp", s.address, time.Second)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(5 * time.Second))
	if _, err := conn.Write([]byte(command)); err != nil {
		return "", err
	}
	text, err := io.ReadAll(conn)
	return string(text), err
}

func (s *server) lastLogLine() string {
	text, _ := os.ReadFile(filepath.Join(s.dir, "log"))
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return lines[len(lines)-1]
}

// allocatedPorts holds the results of freePort, because a port stays free until its server has started.
var allocatedPorts sync.Map

// freePort returns a free port below the ephemeral port range. A client that keeps dialing a closed port in
// that range can end up connected to itself.
func freePort() (int, error) {
	for attempt := 0; attempt < 100; attempt++ {
		port := 12000 + rand.Intn(18000)
		listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err == nil {
			listener.Close()
			if _, isAllocated := allocatedPorts.LoadOrStore(port, true); !isAllocated {
				return port, nil
			}
		}
	}
	return 0, fmt.Errorf("no free port")
}
