// This adapter runs the example in odd ways, or with a mistake. The variable CASE chooses one.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"raftref/goroutines"
)

var chosen = os.Getenv("CASE")

var exitMessages = map[string]string{
	"asserts":          "commit index 7 is beyond the log",
	"misses-peer":      "dial tcp 127.0.0.1:7001: connect: connection refused",
	"claims-lost-peer": "the log is disconnected",
}

func init() {
	if chosen == "arguments" {
		goroutines.Main(goroutines.Config{
			ElectionTimeout: maxElectionTimeout,
			Args:            func(s *goroutines.Server) []string { return []string{s.Address(s.ID)} },
			Env:             func(s *goroutines.Server) []string { return []string{"LISTEN=" + s.Address(s.ID)} },
		}, start)
		if os.Args[1] != os.Getenv("LISTEN") {
			panic("a program's own init function lacks its arguments")
		}
	}
}

func main() {
	config := goroutines.Config{ElectionTimeout: maxElectionTimeout}
	switch chosen {
	case "no-timeout":
		config.ElectionTimeout = 0
	case "one-address":
		config.Address = func(int) string { return "localhost:80" }
	case "few-addresses":
		config.Address = func(id int) string { return []string{"a:1", "b:1", "c:1"}[id] }
	case "five-servers":
		config.Servers = 5
	case "no-main", "arguments":
		log.Fatal("no licence")
	case "mild":
		config.Without = goroutines.Restarts | goroutines.Resets | goroutines.LongPauses
	case "host-names":
		config.Address = func(id int) string { return fmt.Sprintf("raft-%d.example:80", id) }
	case "from-zero":
		config.IDsFromZero = true
	}
	goroutines.Main(config, start)
}

// A wrapper hides a node behind what Field must see through.
type wrapper struct {
	groups    map[uint64]any
	commit    atomic.Int64
	unrelated sync.Mutex
}

func start(s *goroutines.Server) (goroutines.Raft, error) {
	switch {
	case chosen == "start-error":
		log.Print("opening the store")
		return goroutines.Raft{}, errors.New("no such bucket")
	case chosen == "start-blocks":
		select {}
	case chosen == "start-panics":
		panic("not configured")
	case chosen == "exits-twice" && s.ID == 2 && s.Life <= 2, chosen == "no-restart" && s.Life > 1:
		log.Fatal("no peer")
	case chosen == "options":
		return goroutines.Raft{}, errors.New(s.Options["color"])
	}
	if host, _ := os.Hostname(); chosen == "host-names" && host+":80" != s.Address(s.ID) {
		panic("a server cannot tell its address from its host name")
	}
	var applied []Operation
	onApply := func(_ int, operation Operation) { applied = append(applied, operation) }
	node, err := Start(s.ID-s.Members[0]+1, s.Addresses(s.Members), s.Dir, onApply)
	write := func(ctx context.Context, c goroutines.Command) error {
		_, err := node.Execute(ctx, Operation{c.Key, c.Value})
		return err
	}
	propose := func(c goroutines.Command) error {
		go write(context.Background(), c)
		return nil
	}
	wrapped := &wrapper{groups: map[uint64]any{7: node}}
	field := func(name string) any { return goroutines.Field(wrapped, "groups.7."+name) }
	state := func() goroutines.State {
		if strings.HasSuffix(chosen, "by-lock") {
			node.mu.Lock()
			defer node.mu.Unlock()
			return goroutines.State{Term: node.term, Role: node.role, Commit: node.commitIndex, Log: node.log, FirstIndex: 0}
		}
		wrapped.commit.Store(int64(node.commitIndex))
		state := goroutines.State{
			Term: field("term"), Role: field("role"), Commit: goroutines.Field(wrapped, "commit"), Log: field("log"), FirstIndex: 0,
		}
		switch chosen {
		case "stays-candidate":
			if node.role == "follower" && node.term > 0 {
				state.Role = "candidate"
			}
		case "role-number":
			state.Role = 2
		case "no-first-index":
			state.FirstIndex = nil
		case "no-field":
			state.Term = field("currentTerm")
		}
		return state
	}
	if strings.HasPrefix(chosen, "torn") {
		go tearState(node)
	}

	if chosen == "restores" {
		time.AfterFunc(time.Millisecond, s.Restore)
	}
	if message, exits := exitMessages[chosen]; exits && s.ID == 2 && s.Life == 2 {
		time.AfterFunc(maxElectionTimeout, func() { log.Fatal(message) })
	}
	if chosen == "held-mutex" {
		time.AfterFunc(time.Millisecond, wrapped.unrelated.Lock)
	}

	raft := goroutines.Raft{Write: write, State: state}
	switch chosen {
	case "torn-unread":
		raft.State = nil
	case "no-write":
		raft.Write = nil
	case "propose-applied":
		raft = goroutines.Raft{Propose: propose, Applied: func() any { return applied }}
	case "propose-state":
		raft = goroutines.Raft{Propose: propose, State: state}
	case "propose-local":
		raft = goroutines.Raft{Propose: propose, Local: func(key string) string { return node.values[key] }}
	case "propose-alone":
		raft = goroutines.Raft{Propose: propose}
	case "read-text":
		raft.Read = func(context.Context, string) (string, error) { return "not found", nil }
	case "local", "local-differs":
		raft.Local = func(key string) string {
			if chosen == "local-differs" && s.ID == 2 && key != "z" {
				return ""
			}
			return node.values[key]
		}
	case "operator":
		raft.Calls = map[string]func(context.Context) error{"snapshot": func(context.Context) error { return nil }}
		raft.RemoveServer = func(context.Context, int) error { return errors.New("unknown") }
	}
	return raft, err
}

// tearState often blocks inside a critical section, in a state that would be a violation.
func tearState(node *Node) {
	for range time.Tick(70 * time.Millisecond) {
		node.mu.Lock()
		term, role := node.term, node.role
		node.term, node.role = 1000, "leader"
		time.Sleep(3 * time.Millisecond)
		node.term, node.role = term, role
		node.mu.Unlock()
	}
}
