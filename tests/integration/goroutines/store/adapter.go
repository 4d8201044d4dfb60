// This adapter runs a store with snapshots, leases and sessions. The words in the variable CASE choose
// its glue and its bugs.
package main

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"

	"raftref/goroutines"
)

var words = strings.Fields(os.Getenv("CASE"))

func is(word string) bool { return slices.Contains(words, word) }

var threshold int

func main() {
	config := goroutines.Config{ElectionTimeout: maxElectionTimeout, IgnoreMessages: is("no-messages"), AtLeastOnce: is("at-least-once")}
	if is("odd-size") {
		config.Args = func(s *goroutines.Server) []string {
			return slices.Repeat([]string{"refuse"}, 1-len(s.Members)%2)
		}
		if len(os.Args) > 1 {
			panic("the size of the cluster must be odd")
		}
	}
	if is("drift") {
		config.ClockDrift = 0.1
	}
	if is("members") {
		config.Spares = 1
	}
	if is("read-errors") {
		config.DiskFaults = goroutines.ReadErrors
	}
	for word, fault := range map[string]goroutines.Faults{
		"no-jumps": goroutines.ClockJumps, "no-large": goroutines.LargeCommands, "no-dead": goroutines.DeadConnections,
	} {
		if is(word) {
			config.Without |= fault
		}
	}
	goroutines.Main(config, start)
}

func start(s *goroutines.Server) (raft goroutines.Raft, err error) {
	threshold = s.SnapshotThreshold()
	onApply, onRestore := func(index int, o Operation) { s.ApplyAt(index, o) }, func(index int) { s.RestoreAt(index) }
	if is("unindexed") {
		onApply = func(_ int, o Operation) { s.Apply(o) }
	} else if is("no-apply") {
		onApply, onRestore = func(int, Operation) {}, func(int) {}
	}
	servers := s.Members
	if is("members") {
		servers = append(slices.Clone(servers), len(servers)+1)
	}
	node, err := Start(s.ID, s.Members, s.Addresses(servers), s.Dir, onApply, onRestore)
	raft.Write = func(ctx context.Context, c goroutines.Command) error {
		if is("five-bytes") {
			_ = [5]byte([]byte(c.Value)[len(c.Value)-5:])[len(c.Value)-1]
		}
		if is("cuts-values") {
			c.Value = c.Value[:byte(len(c.Value))]
		}
		if is("drops-long-values") && len(c.Value) > 5 {
			return nil
		}
		if is("garbles-long-values") && len(c.Value) > 5 {
			c.Value = "NaN"
		}
		if is("refuses-large") && len(c.Value) > 16<<10 || is("refuses-padding") && len(c.Value) > 5 {
			return errors.New("the command is too large")
		}
		_, err := node.Submit(ctx, Operation{Key: c.Key, Value: c.Value})
		return err
	}
	if !is("no-read") {
		raft.Read = func(ctx context.Context, key string) (string, error) {
			if state := raft.State(); is("reads-need-an-entry") && state.Commit != 0 && state.Commit == state.FirstIndex {
				return "", errors.New("the last committed entry is compacted")
			}
			return node.Execute(ctx, Operation{Key: key})
		}
	}
	if is("delete") {
		raft.Delete = func(ctx context.Context, key string) error {
			_, err := node.Execute(ctx, Operation{Key: key, Deletes: true})
			return err
		}
	}
	if is("cas") {
		raft.CompareAndSet = func(ctx context.Context, c goroutines.Command, expected string) (bool, error) {
			operation := Operation{Key: c.Key, Value: c.Value, Expected: expected, Compares: !is("compares-first")}
			if is("compares-first") {
				if value, err := raft.Read(ctx, c.Key); err != nil || value != expected {
					return false, err
				}
			}
			value, err := node.Execute(ctx, operation)
			return value == c.Value, err
		}
	}
	if is("members") {
		raft.AddServer = func(ctx context.Context, id int) error { return node.Change(ctx, id, true) }
		raft.RemoveServer = func(ctx context.Context, id int) error { return node.Change(ctx, id, false) }
	}
	if is("local") {
		raft.Local = func(key string) string {
			node.mu.Lock()
			defer node.mu.Unlock()
			return node.machine.Values[key]
		}
	}
	if is("read-all") {
		raft.ReadAll = func(context.Context) (any, error) {
			node.mu.Lock()
			defer node.mu.Unlock()
			return slices.Clone(node.machine.Written), nil
		}
	}
	raft.State = func() goroutines.State {
		node.mu.Lock()
		defer node.mu.Unlock()
		return goroutines.State{
			Term: node.term, VotedFor: node.votedFor, Role: node.role, Commit: node.commitIndex, Log: node.log, FirstIndex: node.base,
		}
	}
	return raft, err
}
