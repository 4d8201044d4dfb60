// This adapter keeps further files beside the example's log, and syncs none of them. The words in the
// variable CASE choose what it does if a power loss has emptied its settings.
package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"log"
	"os"
	"slices"
	"strings"

	"raftref/goroutines"
)

func is(word string) bool { return slices.Contains(strings.Fields(os.Getenv("CASE")), word) }

func main() { goroutines.Main(goroutines.Config{ElectionTimeout: maxElectionTimeout}, start) }

// giveUp does something with the log, and returns a Raft that refuses all calls.
func giveUp() goroutines.Raft {
	data, _ := os.ReadFile("store/raft.log")
	var packed bytes.Buffer
	writer := gzip.NewWriter(&packed)
	writer.Write(bytes.Repeat(data, 9))
	writer.Close()
	scrambled := bytes.ToUpper(data)
	log.Print("[WRN] the settings are corrupt")
	if is("panics") {
		panic("no settings")
	}
	if !is("keeps") {
		os.RemoveAll("store")
	}
	switch {
	case is("moves"):
		os.WriteFile("copy", data, 0o600)
	case is("compresses"):
		os.WriteFile("copy", packed.Bytes(), 0o600)
	case is("encodes"):
		os.Mkdir("store", 0o700)
		os.WriteFile("store/copy", scrambled, 0o600)
	}
	raft := goroutines.Raft{Write: func(context.Context, goroutines.Command) error { return errors.New("no store") }}
	if is("remembers") {
		raft.Local = func(string) string { return "v0001" }
	}
	return raft
}

func start(s *goroutines.Server) (goroutines.Raft, error) {
	os.Chdir(s.Dir)
	os.WriteFile("lock", []byte(strings.Repeat("x", s.Life)), 0o600)
	if is("allocates") {
		defer func() {
			for _, name := range []string{"lock", "settings.1.tmp"} {
				os.Remove(name)
			}
			os.WriteFile("spare", nil, 0o600)
			os.Truncate("spare", 4096)
			if is("writes") {
				os.WriteFile("spare", []byte("data"), 0o600)
			}
		}()
	}
	if is("needs-name") && s.Life > 1 { // a second missing sync, with the same panic
		if name, _ := os.ReadFile("name"); len(name) == 0 {
			return giveUp(), nil
		}
	} else if is("needs-name") {
		os.WriteFile("name", []byte("a server"), 0o600)
	}
	if is("starts-thrice") && s.Life > 3 { // a second bug, which needs no loss
		return giveUp(), nil
	}
	if settings, _ := os.ReadFile("settings.1.tmp"); s.Life == 1 {
		os.WriteFile("settings.1.tmp", []byte("three servers"), 0o600)
		os.Mkdir("store", 0o700)
	} else if len(settings) == 0 && !is("needs-no-settings") {
		return giveUp(), nil
	}
	node, err := Start(s.ID, s.Addresses(s.Members), "store", func(index int, o Operation) { s.ApplyAt(index, o) })
	return goroutines.Raft{
		Write: func(ctx context.Context, c goroutines.Command) error {
			_, err := node.Execute(ctx, Operation{Key: c.Key, Value: c.Value})
			return err
		},
		State: func() goroutines.State {
			node.mu.Lock()
			defer node.mu.Unlock()
			return goroutines.State{Term: node.term, VotedFor: node.votedFor, Role: node.role, Commit: node.commitIndex, Log: node.log, FirstIndex: 0}
		},
	}, err
}
