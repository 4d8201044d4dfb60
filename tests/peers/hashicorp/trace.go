// The lines of a trace. spec/formats/trace_format.md describes the format.
package main

import (
	"bufio"
	"encoding/json"
	"io"
	"sync"

	"github.com/hashicorp/raft"
)

// header is the first line.
type header struct {
	Format   string   `json:"format"`
	Version  int      `json:"version"`
	Servers  []string `json:"servers"`
	Joining  []string `json:"joining,omitempty"`
	Features []string `json:"features,omitempty"`
	Complete []string `json:"complete"` // the events of which no line is missing
}

var allEvents = []string{
	"start", "election_timeout", "heartbeat_timeout", "propose", "receive", "send", "apply",
	"configurations",
}

// line is something that a server does, or that happens to it.
type line struct {
	Event   string   `json:"event"`
	Server  string   `json:"server"`
	Message *message `json:"message,omitempty"`
	Command string   `json:"command,omitempty"`
	Index   uint64   `json:"index,omitempty"`
	Entry   *entry   `json:"entry,omitempty"`
	State   *state   `json:"state,omitempty"`
}

// state is the state of a server, as far as its lines have shown it.
type state struct {
	CurrentTerm     uint64   `json:"current_term"`
	VotedFor        *string  `json:"voted_for"`
	Role            string   `json:"role"`
	CommitIndex     *uint64  `json:"commit_index,omitempty"`
	Log             log      `json:"log"`
	SnapshotIndex   uint64   `json:"snapshot_index,omitempty"`
	SnapshotTerm    uint64   `json:"snapshot_term,omitempty"`
	SnapshotMembers *members `json:"snapshot_members,omitempty"`
}

// log is a log that is as before up to an index, and from there on has exactly these entries.
type log struct {
	From    uint64   `json:"from"`
	Entries []*entry `json:"entries"`
}

type entry struct {
	Term    uint64   `json:"term"`
	Command string   `json:"command"`
	Members *members `json:"members,omitempty"`
}

// encode returns entries as the trace shows them. Raft adds some of its own to those of clients.
func encode(entries ...*raft.Log) []*entry {
	encoded := []*entry{}
	for _, e := range entries {
		command := string(e.Data)
		if e.Type != raft.LogCommand {
			command = own[e.Type]
		}
		var named *members
		if e.Type == raft.LogConfiguration && changes {
			named = membersOf(raft.DecodeConfiguration(e.Data))
		}
		encoded = append(encoded, &entry{e.Term, command, named})
	}
	return encoded
}

var own = map[raft.LogType]string{
	raft.LogNoop: "(no-op)", raft.LogConfiguration: "(configuration)", raft.LogBarrier: "(barrier)",
}

// trace writes the lines of all servers in one order. It is locked while a line is made.
type trace struct {
	sync.Mutex
	out  *bufio.Writer
	left int           // the number of lines still to write
	full chan struct{} // closed after the last one
}

func newTrace(out io.Writer, lines int, servers, joining []string) *trace {
	t := &trace{out: bufio.NewWriter(out), left: lines, full: make(chan struct{})}
	var features []string
	if changes {
		features = []string{"single_server_changes"}
	}
	t.write(header{"raft-ref", 1, servers, joining, features, allEvents})
	return t
}

func (t *trace) write(line interface{}) {
	if t.left == 0 {
		return
	}
	if err := json.NewEncoder(t.out).Encode(line); err != nil {
		fail(err)
	}
	if t.left--; t.left == 0 {
		if err := t.out.Flush(); err != nil {
			fail(err)
		}
		close(t.full)
	}
}
