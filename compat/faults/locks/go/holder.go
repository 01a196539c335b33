// Holds a go-zookeeper lock while a second client waits for it. See check.ts for arguments and output.
package main

import (
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"time"

	"github.com/go-zookeeper/zk"
)

func connect(host string, timeout time.Duration) (*zk.Conn, <-chan zk.Event) {
	conn, events, err := zk.Connect([]string{host}, timeout, zk.WithLogger(log.New(io.Discard, "", 0)))
	if err != nil {
		log.Fatal(err)
	}
	for (<-events).State != zk.StateHasSession {
	}
	return conn, events
}

func main() {
	path := os.Args[3]
	acl := zk.WorldACL(zk.PermAll)
	timeoutMs, _ := strconv.Atoi(os.Args[4])
	holder, events := connect(os.Args[1], time.Duration(timeoutMs)*time.Millisecond)
	if err := zk.NewLock(holder, path, acl).Lock(); err != nil {
		log.Fatal(err)
	}
	go func() {
		for event := range events {
			switch event.State {
			case zk.StateDisconnected:
				fmt.Println("suspended")
			case zk.StateHasSession:
				fmt.Println("resumed")
			}
		}
	}()
	if os.Args[5] == "reads" {
		go func() {
			for err := error(nil); err == nil; time.Sleep(50 * time.Millisecond) {
				_, _, err = holder.Exists(path)
			}
		}()
	}
	contender, _ := connect(os.Args[2], 30*time.Second)
	// The library's lock leaks its znode after a connection loss, so first wait until the holder's znode is
	// deleted.
	fmt.Println("ready")
	for {
		children, _, changed, err := contender.ChildrenW(path)
		if err != nil {
			time.Sleep(50 * time.Millisecond)
		} else if len(children) > 0 {
			<-changed
		} else if zk.NewLock(contender, path, acl).Lock() == nil {
			break
		}
	}
	fmt.Println("taken")
	io.ReadAll(os.Stdin)
}
