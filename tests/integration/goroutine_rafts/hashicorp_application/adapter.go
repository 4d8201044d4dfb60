package main

import (
	"context"
	"errors"
	"os"
	"strconv"

	"github.com/hashicorp/raft"
	"raftref/goroutines"
)

var changesMembers = os.Getenv("CHANGES_MEMBERS") != ""

func main() {
	config := goroutines.Config{ElectionTimeout: 2 * timeout}
	if changesMembers {
		config.Spares = 1
	}
	if os.Getenv("DISK_ERRORS") != "" {
		config.DiskFaults = goroutines.WriteErrors | goroutines.SyncErrors | goroutines.ReadErrors
	}
	goroutines.Main(config, start)
}

func start(s *goroutines.Server) (goroutines.Raft, error) {
	server := func(id int) raft.Server {
		return raft.Server{ID: raft.ServerID(strconv.Itoa(id)), Address: raft.ServerAddress(s.Address(id))}
	}
	var members []raft.Server
	for _, id := range s.Members {
		if !s.IsSpare {
			members = append(members, server(id))
		}
	}
	store := &Store{dir: s.Dir, hasShortLog: s.Options["log"] == "short"}
	restores := 0
	store.onRestore = func(index uint64) error {
		s.RestoreAt(index)
		// The planted bug: a last step, such as cleaning up, fails in every other installation.
		if isRunning := store.Raft != nil; isRunning && s.Options["bug"] == "restore" {
			if restores++; restores%2 == 1 {
				return errors.New("cannot clean up after the restore")
			}
		}
		return nil
	}
	store.onApply = func(index uint64, operation Operation) { s.ApplyAt(index, operation) }
	api := goroutines.Raft{
		Write: func(_ context.Context, c goroutines.Command) error {
			_, err := store.Execute(Operation(c))
			return err
		},
		Read:  func(_ context.Context, key string) (string, error) { return store.Execute(Operation{Key: key}) },
		Local: store.Local,
		State: func() goroutines.State {
			return goroutines.State{Term: store.CurrentTerm(), Role: store.State(), Commit: store.CommitIndex()}
		},
		Calls: map[string]func(context.Context) error{
			"snapshot": func(context.Context) error { return store.Snapshot().Error() },
		},
	}
	if changesMembers {
		api.AddServer = func(_ context.Context, id int) error {
			return store.AddVoter(server(id).ID, server(id).Address, 0, timeout).Error()
		}
		api.RemoveServer = func(ctx context.Context, id int) error {
			if id == s.ID && store.State() == raft.Leader && s.Options["bug"] == "own-removal" {
				<-ctx.Done() // the planted bug: it waits for a successor, but hands over to none
				return ctx.Err()
			}
			return store.RemoveServer(server(id).ID, 0, timeout).Error()
		}
	}
	return api, store.Open(server(s.ID), members)
}
