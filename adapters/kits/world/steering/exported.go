// Package steering has the faults and the records of a run, for all programs that test a Raft with
// goroutines; see record.go. This file is for the world, whose servers are processes of their own. It
// runs one goroutine at a time, and so does not take mu.
package steering

import (
	"os"
	"time"
)

// Setting returns a setting that raft-ref has passed in the environment.
func Setting(name string) string { return setting(name) }

// Number returns a numeric setting, or 0 if it is not set.
func Number(name string) int64 { return number(name) }

// Open opens the file that a setting names, for writing.
func Open(name string) *os.File { return open(name, 0).File }

// Buffer lets the lines of the wire and the notes wait for Flush.
func Buffer() { bufferSize = 64 << 10 }

// Flush writes the waiting lines.
func Flush() {
	wire.flush()
	notes.flush()
}

// Record writes a line of the wire, with these fields of a JSON object.
func Record(event, fields string) { recordFields(event, fields) }

// Lines returns the number of lines of the wire.
func Lines() int { return lines }

// Note writes a line of the notes. The text has no line break.
func Note(kind, text string) { put(notes, kind+"\t"+text+"\n") }

// A Cluster suffers the faults that a Nemesis chooses. Its servers are numbered from 0.
type Cluster interface {
	IsUp(server int) bool
	// Restart crashes a server now, and starts it after a while.
	Restart(server int, downtime time.Duration)
	// Isolate cuts these servers off from all others.
	Isolate(servers []int, lasts time.Duration)
	// Propose offers count commands to the servers.
	Propose(count int)
}

type clusterAsServers struct{ Cluster }

func (c clusterAsServers) isUp(server int) bool                       { return c.IsUp(server) }
func (c clusterAsServers) restart(server int, downtime time.Duration) { c.Restart(server, downtime) }
func (c clusterAsServers) propose(count int)                          { c.Propose(count) }

// A Nemesis chooses the faults of faults.go for a cluster that carries its own messages.
type Nemesis struct {
	// Dice draw from the run's seed.
	Dice
	network network
}

// NewNemesis returns the nemesis of count servers, whose election timeout is about unit.
func NewNemesis(cluster Cluster, count int, unit time.Duration) *Nemesis {
	n := &Nemesis{Dice{random}, newNetwork(clusterAsServers{cluster}, count, unit)}
	n.network.onIsolate = cluster.Isolate
	return n
}

// MessageFaults are the probabilities that a message is lost or late.
type MessageFaults struct{ Loss, LateRequest, LateReply, LateVote float64 }

// BeginPhase draws new rates of faults, and injects the opening fault. The cluster must apply the
// rates that it returns.
func (n *Nemesis) BeginPhase() MessageFaults {
	n.network.drawFaults(false)
	n.network.injectOpeningFault()
	return MessageFaults{n.network.loss, n.network.lateRequest, n.network.lateReply, n.network.lateVote}
}

// A Reply is a server's answer to a request from another.
type Reply struct {
	Sender, Receiver               int // of the request
	IsVote, IsSnapshot, HasEntries bool
	IsAccepted, IsOvertaken        bool
}

// AfterReply may inject a fault right after a reply has left.
func (n *Nemesis) AfterReply(r Reply) {
	sent := flight{from: r.Sender, route: route{to: r.Receiver}}
	sent.isVote, sent.isSnapshot, sent.hasEntries = r.IsVote, r.IsSnapshot, r.HasEntries
	n.network.aimAtReply(sent, r.IsAccepted, r.IsOvertaken)
}

// SetLeader names the server at which the opening faults aim.
func (n *Nemesis) SetLeader(server int) { n.network.leader = server }
