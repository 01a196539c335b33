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

const startLimit = 60 * time.Second

// server is a process started by the launcher, with a dedicated directory and port.
type server struct {
	folder     string
	address    string
	properties string
	mu         sync.Mutex
	command    *exec.Cmd
	gone       chan struct{}
	serving    bool
}

// newServer writes a zoo.cfg with the common settings followed by the given lines. Lines that start with -D
// are passed as system properties instead.
func newServer(folder string, lines []string) (*server, error) {
	if err := os.MkdirAll(filepath.Join(folder, "data"), 0o755); err != nil {
		return nil, err
	}
	port, err := freePort()
	if err != nil {
		return nil, err
	}
	s := &server{folder: folder, address: fmt.Sprintf("127.0.0.1:%d", port)}
	config := []string{
		"dataDir=" + filepath.Join(folder, "data"),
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

func (s *server) configFile() string { return filepath.Join(s.folder, "zoo.cfg") }

// start runs the launcher and waits until the server is serving requests. Calling it after kill restarts the
// server in the same directory.
func (s *server) start() error {
	launcher, err := filepath.Abs(os.Getenv("ZK_LAUNCH"))
	if err != nil {
		return err
	}
	log, err := os.OpenFile(filepath.Join(s.folder, "log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	command := exec.Command(launcher, s.configFile())
	command.Env = append(os.Environ(), "ZK_PROPS="+os.Getenv("ZK_PROPS")+s.properties)
	command.Dir, command.Stdout, command.Stderr = s.folder, log, log
	// Use a new process group so that signals reach the server even if the launcher does not exec it.
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := command.Start(); err != nil {
		return err
	}
	gone := make(chan struct{})
	go func() { command.Wait(); close(gone) }()
	s.mu.Lock()
	s.command, s.gone = command, gone
	s.mu.Unlock()
	if err := s.awaitServing(gone); err != nil {
		s.kill()
		return fmt.Errorf("%s: %v: %s", launcher, err, s.lastLogLine())
	}
	s.setServing(true)
	return nil
}

func (s *server) awaitServing(gone <-chan struct{}) error {
	for deadline := time.Now().Add(startLimit); time.Now().Before(deadline); {
		if text, err := s.word("srvr"); err == nil && strings.Contains(text, "Mode: ") {
			return nil
		}
		select {
		case <-gone:
			return fmt.Errorf("the server ended")
		case <-time.After(50 * time.Millisecond):
		}
	}
	return fmt.Errorf("does not serve within %v", startLimit)
}

// kill sends SIGKILL to the server and waits for it to exit.
func (s *server) kill() { s.signal(syscall.SIGKILL) }

func (s *server) signal(number syscall.Signal) {
	s.setServing(false)
	s.mu.Lock()
	command, gone := s.command, s.gone
	s.command = nil
	s.mu.Unlock()
	if command == nil {
		return
	}
	syscall.Kill(-command.Process.Pid, number)
	<-gone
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

// word sends a four-letter command and returns the response.
func (s *server) word(word string) (string, error) {
	conn, err := net.DialTimeout("tcp", s.address, time.Second)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(5 * time.Second))
	if _, err := conn.Write([]byte(word)); err != nil {
		return "", err
	}
	text, err := io.ReadAll(conn)
	return string(text), err
}

func (s *server) lastLogLine() string {
	text, _ := os.ReadFile(filepath.Join(s.folder, "log"))
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return lines[len(lines)-1]
}

// freePort returns a free port below the ephemeral port range. A client that keeps dialing a closed port in
// that range can end up connected to itself.
func freePort() (int, error) {
	for tries := 0; tries < 100; tries++ {
		port := 12000 + rand.Intn(18000)
		listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err == nil {
			listener.Close()
			return port, nil
		}
	}
	return 0, fmt.Errorf("no free port")
}
