// Package goroutines connects an unchanged Raft, with its goroutines, sockets and files, to the
// checker raft-ref.
//
// An adapter is a program that calls [Main]. raft-ref starts it once for each life of each server: a
// life lasts from a start to the next crash. So global variables belong to one server, and a crash
// resets them. The clock, the order of goroutines, the network and the disk are simulated, and follow
// from the seed of the run.
package goroutines

import (
	"context"
	"time"

	"raftref/goroutines/protocol"
)

// Config describes the cluster. Only ElectionTimeout is needed.
type Config struct {
	// ElectionTimeout is the longest time that a follower waits for a leader. The lengths of all
	// faults are multiples of it.
	ElectionTimeout time.Duration
	// Servers fixes the number of first members. By default, that is the project's setting, or else
	// 3 or 5 by the seed, and 4 in one scripted run.
	Servers int
	// Spares is the number of further servers, which start outside the cluster; see Raft.AddServer.
	Spares int
	// IDsFromZero numbers the servers from 0, and not from 1.
	IDsFromZero bool
	// Address returns the address of a server, for a Raft with fixed hosts or ports. By default,
	// server 2 has "127.0.0.1:7002". A server may listen on further ports. A host name that only it
	// has is also its os.Hostname.
	Address func(id int) string
	// Args and Env return a server's command-line arguments, and further variables such as "ID=2".
	// They are for a program that reads those itself, even in an init function.
	Args, Env func(s *Server) []string
	// MessageTypes names the kinds of messages, if one struct with a number such as Type serves for
	// all: {0: "RequestVote", 1: "RequestVoteReply", 2: "AppendEntries", 3: "AppendEntriesReply"}.
	MessageTypes map[int]string
	// IgnoreMessages says that raft-ref misreads the messages, so that only the other judges apply.
	IgnoreMessages bool
	// Without switches off faults that the Raft does not claim to survive, as in
	// PowerLosses | Resets. The verdict names them.
	Without Faults
	// AtLeastOnce says that one Write may take effect several times, as after a retry without
	// sessions (§8 of the paper). Otherwise that is a finding.
	AtLeastOnce bool
	// ClockDrift is the share by which a monotonic clock may run fast or slow, such as 0.05. Give the
	// bound on which a lease relies. By default, all run at the same rate.
	ClockDrift float64
	// ForceRestarts crashes and restarts the servers even if they seem to store nothing. A Raft that
	// is not meant to survive a crash declares that by Without: Restarts.
	ForceRestarts bool
	// DiskFaults switches on faults of the disk, as in WriteErrors | SyncErrors.
	DiskFaults DiskFaults
	// BarePOSIX, with ReorderedWrites, lets even a synced file lose its name until its directory is
	// synced. POSIX allows that, but ext4 and XFS do not do it.
	BarePOSIX bool
	// DurableMachine says that the state machine outlasts a crash. Each start must call Server.Resume.
	DurableMachine bool
	// RecoversFromErrors and RepairsDamage claim that a server which goes on after such a fault catches
	// up again. Otherwise, when the faults end, it is restarted after an error, and left out after damage.
	RecoversFromErrors, RepairsDamage bool
}

// Faults is a set of kinds of faults.
type Faults = protocol.Faults

const (
	// Restarts are all crashes: killed processes, and power losses.
	Restarts = protocol.Restarts
	// PowerLosses lose or tear what a server has not synced. A killed process keeps it.
	PowerLosses = protocol.PowerLosses
	// Resets break TCP connections, so that a server must dial again.
	Resets = protocol.Resets
	// LongPauses stop a whole process, which breaks a lease that counts ticks.
	LongPauses = protocol.LongPauses
	// Snapshots are expected if a function of the program has a name such as snapshot or compact.
	Snapshots = protocol.Snapshots
	// ClockJumps step the time of day of a server forwards or back, as NTP may.
	ClockJumps = protocol.ClockJumps
	// LargeCommands have up to 1.2 MiB. The Raft may refuse them, but must then go on working.
	LargeCommands = protocol.LargeCommands
	// DeadConnections swallow all data while new connections work, as behind a firewall that has
	// lost its state. Without Resets, there are none.
	DeadConnections = protocol.DeadConnections
	// DirectoryOrder lists a directory in another order than by name, as File.ReadDir may on Linux.
	DirectoryOrder = protocol.DirectoryOrder
	// SmallBuffers make a write to a connection wait early if its peer does not read.
	SmallBuffers = protocol.SmallBuffers
	// ShortReads let a read of a connection return only a part of a short message.
	ShortReads = protocol.ShortReads
)

// A Command sets a key. No two commands have the same Value, such as "v0017". raft-ref finds it in
// entries and applied commands of any type and encoding. A large Value goes on with dots.
type Command struct{ Key, Value string }

// String returns the command as one text, such as "a=v0017".
func (c Command) String() string { return c.Key + "=" + c.Value }

// Raft has the calls by which raft-ref uses one server. One of Propose and Write is needed. Each
// further part lets raft-ref find more.
//
// Clients call any server, also a follower, and each call has a goroutine of its own. It may block.
// Its context ends after a few election timeouts.
type Raft struct {
	// Propose submits a command, and promises nothing. It should return an error if this server is
	// not the leader.
	Propose func(c Command) error
	// Write returns nil only if the command is committed. After an error, it may still be committed.
	Write func(ctx context.Context, c Command) error
	// Delete removes a key, and returns as Write does.
	Delete func(ctx context.Context, key string) error
	// CompareAndSet sets the key only if it has the expected value, or none for "", and reports whether
	// it has done so. After an error, it may still do so.
	CompareAndSet func(ctx context.Context, c Command, expected string) (bool, error)
	// Read is a read that claims to be linearizable. It returns "" and nil for a key without a value.
	Read func(ctx context.Context, key string) (string, error)
	// Local returns the value of a key in this server's own state machine, which may lag. After the
	// faults end, all members must come to the same values.
	Local func(key string) string
	// ReadAll is for a state machine that keeps every write, such as a log or a set. It returns a slice
	// of all that this server holds, which may lag. In the end it must have each acknowledged write once.
	ReadAll func(ctx context.Context) (any, error)
	// Applied returns a slice of the commands that this life has applied. It is polled as State is,
	// and replaces Server.Apply.
	Applied func() any
	// State is called whenever the server's goroutines are all blocked, but not while a fault holds
	// one of them. It may take the Raft's lock: no sample is taken while another goroutine has it.
	State func() State
	// AddServer and RemoveServer change the voters by one server, and return nil once that is
	// committed. raft-ref adds only spares, and never a server that it has removed.
	AddServer, RemoveServer func(ctx context.Context, id int) error
	// Calls has further calls that are safe at any time, such as taking a snapshot, by their names.
	Calls map[string]func(ctx context.Context) error
}

// State is a server's state, in the Raft's own types. Leave out any part that is hard to get.
type State struct {
	// Term is the current term, of any integer type.
	Term any
	// VotedFor is an id or a name. A number up to 0 that is no id, and "", mean no vote.
	VotedFor any
	// Role is a name such as "Leader", a fmt.Stringer, or a bool that is true for a leader.
	Role any
	// Commit is the index of the last committed entry. For a Raft that counts committed entries,
	// that is the count, with a FirstIndex of 1.
	Commit any
	// Log is a slice of entries, or of pointers to them. Each needs a field such as Term.
	Log any
	// FirstIndex is the index of Log[0]: often 1, or 0 for a sentinel, and higher after a snapshot.
	// It is needed unless the entries have a field Index.
	FirstIndex any
}

// An Entry is for the State.Log of a Raft that has no slice of entries with a term.
type Entry struct {
	Index, Term uint64
	Command     any
}
