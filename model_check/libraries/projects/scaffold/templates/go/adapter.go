// An adapter for raft-ref. Replace Raft, Message and Entry with the types of your library, and
// delete example.go.
//
// `go doc -all raftref/kit` describes the kit. Further methods of the node declare snapshots
// (kit.Compactor), reads (kit.Reader), changes of members (kit.Changer) and more.
package main

import "raftref/kit"

// raft-ref draws each setting anew for a run. The default comes first.
var maxEntries = kit.NewSetting[uint64]("max_entries", 1024, 1, 2)

func main() {
	kit.Run(kit.Library[*node, Message, Entry]{
		Name:            "example in Go",
		Start:           start,
		Features:        features,
		DescribeMessage: describeMessage,
		DescribeEntry:   describeEntry,
	})
}

func features(kit.Settings) kit.Features {
	return kit.Features{
		NoOp:            true,
		NewClustersOnly: true, // delete this once start loads the disk's snapshot
	}
}

// node is one running server.
type node struct {
	host *kit.Host[Message, Entry]
	raft *Raft
}

// start starts a server from its disk, at first and after each crash.
func start(host *kit.Host[Message, Entry]) *node {
	disk := host.Disk()
	config := Config{ID: host.ID, Voters: disk.Snapshot.Members.Voters, MaxEntries: maxEntries.At(host)}
	return &node{host: host, raft: NewRaft(config, disk.Term, disk.Vote, disk.Log())}
}

func (n *node) Step(from uint64, message Message) { n.raft.Step(from, message) }

func (n *node) Propose(command []byte) bool { return n.raft.Propose(command) }

// Timeout fires one timer. For a library that counts ticks, see kit.Tick.
func (n *node) Timeout(timer kit.Timer) {
	switch timer {
	case kit.ElectionTimer:
		n.raft.Campaign()
	case kit.HeartbeatTimer:
		n.raft.Replicate()
	}
}

// Flush hands the library's work to the host. Wait for the disk only where the library's
// documentation demands it: each further wait hides bugs.
func (n *node) Flush() bool {
	ready, hasWork := n.raft.TakeReady()
	if !hasWork {
		return false
	}
	n.host.SaveState(ready.Term, ready.Vote, 0)
	n.host.SaveEntries(ready.Entries...)
	n.host.Sync()
	n.host.Send(ready.Messages...)
	n.host.Apply(ready.Committed...)
	return true
}

var roles = map[Role]kit.Role{Follower: kit.Follower, Candidate: kit.Candidate, Leader: kit.Leader}

func (n *node) Status() kit.Status {
	r := n.raft
	return kit.Status{Role: roles[r.Role], Term: r.Term, Vote: r.Vote, Commit: r.Commit, Leader: r.Leader}
}

var kinds = map[MessageType]kit.Kind{
	Vote:        kit.RequestVote,
	VoteReply:   kit.RequestVoteReply,
	Append:      kit.AppendEntries,
	AppendReply: kit.AppendEntriesReply,
}

func describeMessage(m Message) kit.Message[Entry] {
	return kit.Message[Entry]{Kind: kinds[m.Type], To: m.To, Term: m.Term, Index: m.Index, LogTerm: m.LogTerm,
		Commit: m.Commit, Entries: m.Entries, Rejected: m.Rejected}
}

func describeEntry(e Entry, _ kit.Members) kit.Entry {
	return kit.Entry{Index: e.Index, Term: e.Term, Command: e.Command}
}
