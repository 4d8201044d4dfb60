// This file has the control runs, in which the world breaks Raft's assumptions on purpose. The checker
// grants a pass only if its judges notice; see model_check/findings/controls.py.

package main

import (
	"slices"

	"raftref/goroutines/protocol"
	"raftref/goroutines/steering"
)

// The values of the setting CONTROL.
const (
	amnesia    = "amnesia"     // all servers forget their votes and their logs
	secondVote = "second-vote" // one voter forgets an election, and takes part in it again
	oldAnswer  = "old-answer"  // a read returns no value for a key that another read has found
	// These do no damage, but show how to read the adapter; see calm.py.
	longValue = "long-value" // whether it takes a Value of longValueSize
	retry     = "retry"      // whether it reports repeated commands that its state machine skips
	readBack  = "read-back"  // which files its servers read after a restart; see logfiles.go
)

// longValueSize is above a length in one byte, as glue may use, and below the limits of any Raft.
const longValueSize = 300

func control() string { return steering.Setting("CONTROL") }

// forgetAll lets the cluster elect leaders and commit, replaces it by a new one on empty disks, and
// repeats that. So terms get second leaders, and committed entries are lost. Any Raft can be made to do
// so, even if it would refuse to join its peers without its files.
func (p *planner) forgetAll() {
	// No later write has this key, and so hides the loss from a read.
	w, key := p.w, "w"
	p.writeAt(p.leader, atOnce, key)
	w.runFor(w.unit / 2)
	p.call(p.leader, atOnce, item{Kind: protocol.Read, Key: key})
	p.changeLeaders()
	for _, s := range w.servers {
		if s.isUp() {
			w.stop(s, kill)
		}
	}
	for i, old := range w.servers {
		old.status = retired
		old.disk.Remove()
		// The judges take life 0 for a first life, as they do life 1.
		w.servers[i] = w.newServer(old.id, ifElse(slices.Contains(w.Members, old.id), member, spare))
		w.servers[i].lives = -1
	}
	// The world forgets the old cluster too, and starts the new one as it did at first.
	w.hasCommitted, w.highestCommit, p.sightings = false, 0, newSightings(w.servers[0])
	for _, s := range w.servers {
		w.start(s)
	}
	w.setUpCluster()
	if p.findLeader(); p.warmUp() {
		p.call(p.leader, atOnce, item{Kind: protocol.Read, Key: key})
		p.changeLeaders()
	}
}

// changeLeaders deposes two leaders in turn, so that several terms have a leader.
func (p *planner) changeLeaders() {
	for range 2 {
		if p.settle() && len(p.followers()) > 1 {
			apart := p.separate(p.leader)
			p.commitAmong(p.followers())
			p.end(apart)
		}
	}
	p.settle()
}

// forgetVote lets a voter help to elect a leader, which commits a write. It then gets its earlier files
// back, and helps a server that has been down meanwhile to win the same term. No state has to show that:
// the two leaders give their clients answers that fit no order.
func (p *planner) forgetVote() {
	w := p.w
	if !w.mayRestart() || !w.hasFiles() || len(p.followers()) != 2 || !p.settle() {
		p.forgetAll()
		return
	}
	first, voter, rival := p.leader, p.followers()[0], p.followers()[1]
	changeFiles := func(change func() error) {
		if err := change(); err != nil {
			giveUp("cannot copy the files of server %d: %v", voter.id, err)
		}
	}
	for _, s := range p.members() {
		w.stop(s, kill)
	}
	changeFiles(voter.disk.BackUp)
	w.start(first)
	w.start(voter)
	p.untilAll(10*w.unit, []*server{first, voter}, (*server).isReady)
	write := p.commitAmong([]*server{first, voter})
	if p.separate(first); voter.isUp() {
		w.stop(voter, kill)
	}
	changeFiles(voter.disk.RollBack)
	w.start(voter)
	w.start(rival)
	p.untilAll(10*w.unit, []*server{voter, rival}, (*server).isReady)
	if p.commitAmong([]*server{voter, rival}) != nil {
		p.readEach([]*server{p.leader}, write)
		p.awaitAnswers(p.leader)
	}
}

// withOldAnswer returns the result of a read, or none in the control run for stale reads.
func (w *world) withOldAnswer(read *operation) string {
	isEarlier := func(op *operation) bool {
		return op.Kind == protocol.Read && op.Key == read.Key && op.hasSucceeded() && op.answer.Value != "" && op.responded < read.invoked
	}
	if control() == oldAnswer && slices.ContainsFunc(w.operations, isEarlier) {
		return ""
	}
	return read.answer.Value
}
