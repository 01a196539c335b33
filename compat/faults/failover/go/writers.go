// Runs go-zookeeper writers. See writerPool.ts for the commands and the output.
package main

import (
	"bufio"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/go-zookeeper/zk"
)

var (
	batchSize, _ = strconv.Atoi(os.Args[1])
	pauseMs, _   = strconv.Atoi(os.Args[2])
	clients      sync.Map
)

// orderedHosts tries the servers in the given order. The library's own provider shuffles them.
type orderedHosts struct {
	servers        []string
	next, attempts int
}

func (hosts *orderedHosts) Init([]string) error { return nil }
func (hosts *orderedHosts) Len() int            { return len(hosts.servers) }
func (hosts *orderedHosts) Connected()          { hosts.attempts = 0 }

func (hosts *orderedHosts) Next() (server string, hasTriedAll bool) {
	server = hosts.servers[hosts.next%hosts.Len()]
	hasTriedAll = hosts.attempts > 0 && hosts.attempts%hosts.Len() == 0
	hosts.next++
	hosts.attempts++
	return
}

func isOpen(path string) bool {
	_, isPresent := clients.Load(path)
	return isPresent
}

func write(path string, timeoutMs int, servers []string) {
	onEvent := func(event zk.Event) {
		if event.Type == zk.EventSession && event.State == zk.StateDisconnected && isOpen(path) {
			fmt.Println(path, "disconnected")
		}
	}
	conn, events, err := zk.Connect(servers, time.Duration(timeoutMs)*time.Millisecond,
		zk.WithHostProvider(&orderedHosts{servers: servers}), zk.WithEventCallback(onEvent), zk.WithLogInfo(false))
	if err != nil {
		log.Fatal(err)
	}
	for (<-events).State != zk.StateHasSession {
	}
	clients.Store(path, conn)
	for first := 0; isOpen(path); first += batchSize {
		writeBatch(conn, path, first)
		time.Sleep(time.Duration(pauseMs) * time.Millisecond)
	}
	conn.Close()
	fmt.Println(path, "closed")
}

// writeBatch uses one goroutine per write, because the library has only blocking calls.
func writeBatch(conn *zk.Conn, path string, first int) {
	var pending sync.WaitGroup
	for number := first; number < first+batchSize; number++ {
		pending.Add(1)
		go func(number int) {
			defer pending.Done()
			prefix := fmt.Sprintf("%s/writes/%d-", path, number)
			if created, err := conn.Create(prefix, nil, zk.FlagSequence, zk.WorldACL(zk.PermAll)); err == nil {
				fmt.Println(path, "ok", number, created)
			} else {
				fmt.Println(path, "failed", number, err)
			}
		}(number)
	}
	pending.Wait()
}

func watch(path, child string) {
	report := func(kind string, events <-chan zk.Event, err error) {
		if err != nil {
			log.Fatal(err)
		}
		go func() {
			if (<-events).Type != zk.EventNotWatching {
				fmt.Println(path, "fired", kind)
			}
		}()
	}
	client, _ := clients.Load(path)
	conn := client.(*zk.Conn)
	_, _, events, err := conn.GetW(path + "/watched")
	report("data", events, err)
	_, _, events, err = conn.ChildrenW(path + "/watched")
	report("children", events, err)
	_, _, events, err = conn.ExistsW(path + "/watched/" + child)
	report("exists", events, err)
	fmt.Println(path, "watching")
}

func main() {
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		switch fields := strings.Fields(input.Text()); fields[0] {
		case "open":
			timeoutMs, _ := strconv.Atoi(fields[2])
			go write(fields[1], timeoutMs, strings.Split(fields[3], ","))
		case "watch":
			go watch(fields[1], fields[2])
		default:
			clients.Delete(fields[1])
		}
	}
}
