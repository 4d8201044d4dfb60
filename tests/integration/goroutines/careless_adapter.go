// This adapter runs the example with the glue and the bugs that the words in the variable CASE choose.
package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"raftref/goroutines"
)

func is(word string) bool { return slices.Contains(strings.Fields(os.Getenv("CASE")), word) }

func main() {
	config := goroutines.Config{ElectionTimeout: maxElectionTimeout, IgnoreMessages: is("no-messages")}
	if is("declares-memory") {
		config.Without = goroutines.Restarts
	}
	if is("declares-no-snapshots") {
		config.Without = goroutines.Snapshots
	}
	if is("write-errors") {
		config.DiskFaults = goroutines.WriteErrors
	}
	goroutines.Main(config, start)
}

// keepNotes writes the same text to some files, and syncs none. The server reads back only the notes.
func keepNotes(s *goroutines.Server) {
	text := []byte("12:00:00 INFO still here\n")
	open := func(name string) *os.File {
		file, _ := os.OpenFile(s.Dir+"/"+name, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
		return file
	}
	files := []*os.File{open("state.bin")}
	if is("notes") {
		if files = append(files, open("notes.log")); s.Life > 1 {
			files[1].ReadAt(make([]byte, 1), 0)
		}
	}
	for {
		time.Sleep(50 * time.Millisecond)
		for _, file := range files {
			file.Write(text)
		}
	}
}

func start(s *goroutines.Server) (raft goroutines.Raft, err error) {
	node, err := Start(s.ID, s.Addresses(s.Members), s.Dir, func(index int, operation Operation) {
		if is("apply") {
			s.Apply(operation)
		}
		if operation.Value == "v0002" {
			panicAndRecover(s)
		}
	})
	if is("logs") {
		go keepNotes(s)
	}
	if is("threshold") && s.SnapshotThreshold() < 2 {
		panic("no threshold")
	}
	if is("limit") && s.Limit("page bytes", 64, 16<<10) < 64 {
		panic("no limit")
	}
	write := func(ctx context.Context, c goroutines.Command) error {
		_, err := node.Execute(ctx, Operation{c.Key, c.Value})
		return err
	}
	if raft.Write = write; is("propose") {
		raft = goroutines.Raft{Propose: func(c goroutines.Command) error { go write(context.Background(), c); return nil }}
	}
	if is("read") {
		raft.Read = func(ctx context.Context, key string) (string, error) { return node.Execute(ctx, Operation{Key: key}) }
	} else if is("empty-read") {
		raft.Read = func(context.Context, string) (string, error) { return "", nil }
	}
	n := node
	if is("copied-state") {
		n = &Node{role: node.role, log: slices.Clone(node.log[:1])}
	}
	if is("state") || is("copied-state") {
		raft.State = func() goroutines.State {
			return goroutines.State{Term: n.term, Role: n.role, Commit: goroutines.Field(n, "commitIndex"), Log: n.log, FirstIndex: 0}
		}
	} else if is("counts-commits") {
		raft.State = func() goroutines.State {
			return goroutines.State{Term: n.term, Role: n.role, Commit: n.commitIndex, Log: n.log[1:], FirstIndex: 0}
		}
	} else if is("roles") {
		raft.State = func() goroutines.State { return goroutines.State{Term: goroutines.Field(n, "term"), Role: n.role} }
	}
	return raft, err
}

// join waits until the first server has added this server.
func join(id int) {
	if is("joins-late") && id > 1 {
		time.Sleep(20 * time.Second)
	}
}

func panicAndRecover(s *goroutines.Server) {
	defer func() { _ = recover() }()
	var none []int
	closed := make(chan int)
	close(closed)
	switch {
	case is("recovers-bad-index"):
		_ = none[s.ID]
	case is("recovers-assertion"):
		panic("the commit index has fallen")
	case is("recovers-control-flow"):
		_ = fmt.Sprint((*time.Time)(nil)) // package fmt recovers
		go func() { defer func() { _ = recover() }(); closed <- 1 }()
		panic(errReplaced)
	case is("recovers-in-http"):
		address := fmt.Sprint("127.0.0.1:", 8000+s.ID)
		listener, _ := net.Listen("tcp", address)
		go http.Serve(listener, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(errReplaced) }))
		go http.Get("http://" + address)
	}
}
