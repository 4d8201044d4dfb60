// This file is the part of the kit's API that the user's start function gets: which server to start,
// where its peers are, and the calls by which its state machine reports each applied command.

package goroutines

import (
	"math/rand/v2"
	"slices"
	"time"

	"raftref/goroutines/disk"
	"raftref/goroutines/inspect"
	"raftref/goroutines/link"
	"raftref/goroutines/protocol"
	"raftref/goroutines/scheduler"
)

// A Server tells the adapter which server to start, and takes its reports of applied commands.
type Server struct {
	ID int
	// Members has the ids of the cluster's first members, in order. Peers has those other than ID.
	Members, Peers []int
	// IsSpare is set for a server that is not among Members, and waits for Raft.AddServer.
	IsSpare bool
	// Life is 1 at the first start, and one more after each crash.
	Life int
	// Dir is a directory for the server's files, which is empty at its first start. Any other path that
	// it creates is private to it, too. Your real files never change.
	Dir string
	// Options has the project's options.
	Options map[string]string

	addresses map[int]string
	random    *rand.Rand
	slowest   time.Duration // the longest time that applying a command may take

	isDurable, hasResumed bool
}

func newServer(setup protocol.Setup) *Server {
	return &Server{
		ID: setup.ID, Life: setup.Life, Dir: disk.Dir, Options: setup.Options,
		Members: setup.Members, IsSpare: !slices.Contains(setup.Members, setup.ID),
		Peers:     slices.DeleteFunc(slices.Clone(setup.Members), func(id int) bool { return id == setup.ID }),
		addresses: setup.Addresses, random: rand.New(rand.NewPCG(setup.Seed, 0)), isDurable: setup.IsDurable,
	}
}

// Address returns the host and port of a server.
func (s *Server) Address(id int) string {
	address, exists := s.addresses[id]
	if !exists {
		mistake("Server.Address was called with %d, but no server has that id: the members are %v (see Config.IDsFromZero)", id, s.Members)
	}
	return address
}

// Addresses returns the Address of each of these servers.
func (s *Server) Addresses(ids []int) []string {
	addresses := make([]string, len(ids))
	for i, id := range ids {
		addresses[i] = s.Address(id)
	}
	return addresses
}

// SnapshotThreshold returns the number of entries after which the Raft should take a snapshot. It differs
// between runs, from 2 to more than a run has, since each fixed number hides some bugs.
func (s *Server) SnapshotThreshold() int {
	if setup.Describe == 0 {
		report(protocol.Report{UsesThreshold: true})
	}
	return setup.SnapshotThreshold
}

// Limit returns the value to use for a limit of the Raft, such as the entries in a segment or a batch, the
// bytes in a page, or the length of a queue. It lies between least, the smallest value with which the Raft
// must work, and usual, that of production. All servers of a run get the same one for a name. Most runs get a
// small one, so that they reach the code that handles a full segment or page.
func (s *Server) Limit(name string, least, usual int) int {
	var chosen protocol.ChosenLimit
	decode(link.Request(link.Server, encode(protocol.Limit{Name: name, Least: least, Usual: usual})), &chosen)
	if chosen.Problem != "" {
		mistake("Server.Limit: %s", chosen.Problem)
	}
	return chosen.Value
}

// Apply reports that the state machine applies a command, of any type; not one that it skips as a
// repetition. In some runs it takes a while, as a slow state machine would.
func (s *Server) Apply(command any) {
	if values := inspect.Values(command); values != "" {
		s.reportApplied(protocol.Application{Values: values})
	}
}

// ApplyAt is Apply for a Raft that tells the index, of any integer type.
func (s *Server) ApplyAt(index, command any) {
	number := integer("the index of Server.ApplyAt", index)
	s.reportApplied(protocol.Application{Index: &number, Values: inspect.Values(command)})
}

// Restore reports that a snapshot replaces the state machine, so that the next command need not
// follow the last one.
func (s *Server) Restore() { s.reportApplied(protocol.Application{IsRestore: true}) }

// RestoreAt is Restore for a Raft that tells the index of the snapshot's last entry.
func (s *Server) RestoreAt(index any) {
	s.reportApplied(protocol.Application{IsRestore: true, Index: new(integer("the index of Server.RestoreAt", index))})
}

func (s *Server) reportApplied(application protocol.Application) {
	s.requireResume(application)
	report(protocol.Report{Applied: &application})
	if s.slowest > 0 {
		scheduler.Hold(time.Duration(s.random.Float64() * s.random.Float64() * float64(s.slowest)))
	}
}

func integer(what string, number any) int64 {
	result, err := inspect.Integer(number)
	if err != nil {
		mistake("%s %v", what, err)
	}
	return result
}
