// This file is the disk of a server in a simulated cluster of hashicorp/raft (main.go): its log,
// term, vote and snapshots, kept in memory across the server's crashes.
//
// The library reaches it through the stores of stores.go and snapshots.go, which add the faults.
// The checks read it directly, to learn what a server has really stored.

package main

import (
	"errors"
	"strconv"
	"strings"

	"github.com/hashicorp/raft"
)

// The keys of the current term, and of the last vote's term and candidate, in the StableStore.
const termKey, voteTermKey, candidateKey = "CurrentTerm", "LastVoteTerm", "LastVoteCand"

var errDisk = errors.New("input/output error")

// A disk is the state of a server that survives crashes. Each write is atomic, and durable when it
// returns.
type disk struct {
	log         map[uint64]*raft.Log
	first, last uint64
	commit      uint64 // for a CommitTrackingLogStore
	values      map[string][]byte
	numbers     map[string]uint64
	snapshots   []*snapshot         // the newest first
	version     int                 // counts the changes of the log and the snapshots
	forced      *raft.Configuration // for RecoverCluster at the next start
}

func newDisk() *disk {
	return &disk{log: map[uint64]*raft.Log{}, values: map[string][]byte{}, numbers: map[string]uint64{}}
}

func (d *disk) store(log *raft.Log) {
	copied := *log
	d.log[log.Index] = &copied
	if d.first == 0 || log.Index < d.first {
		d.first = log.Index
	}
	d.last = max(d.last, log.Index)
	d.version++
}

func (d *disk) delete(first, last uint64) {
	d.first, d.last = 0, 0
	for index := range d.log {
		if first <= index && index <= last {
			delete(d.log, index)
			continue
		}
		d.last = max(d.last, index)
		if d.first == 0 || index < d.first {
			d.first = index
		}
	}
	d.version++
}

// termAt returns the term of a stored entry, or 0.
func (d *disk) termAt(index uint64) uint64 {
	if log := d.log[index]; log != nil {
		return log.Term
	}
	return 0
}

// vote returns the candidate of the stored vote in the stored term, or nobody.
func (d *disk) vote() int {
	server, err := strconv.Atoi(strings.TrimPrefix(string(d.values[candidateKey]), "host"))
	if err != nil || d.numbers[voteTermKey] != d.numbers[termKey] {
		return nobody
	}
	return server
}

// use sets whether a snapshot, if there is one, counts as a part of the server's log.
func (d *disk) use(s *snapshot, isUsed bool) {
	if s != nil {
		s.isUsed = isUsed
		d.version++
	}
}

var noSnapshot snapshot

// snapshot returns the newest snapshot in use, or an empty one.
func (d *disk) snapshot() *snapshot {
	for _, stored := range d.snapshots {
		if stored.isUsed {
			return stored
		}
	}
	return &noSnapshot
}

// base returns the last entry that the snapshot covers.
func (d *disk) base() position { return d.snapshot().position() }

// end returns the last entry of the log, or of the snapshot if that reaches as far.
func (d *disk) end() position {
	if base := d.base(); base.index >= d.last {
		return base
	}
	return position{d.last, d.termAt(d.last)}
}

// holds reports whether an entry is in the log, or its index is covered by the snapshot.
func (d *disk) holds(pos position) bool {
	return pos.index <= d.base().index || d.termAt(pos.index) == pos.term
}

func (d *disk) hasCompacted(index uint64) bool { return d.log[index] == nil && index <= d.base().index }

// members returns the latest stored configuration and its index.
func (d *disk) members() (raft.Configuration, uint64) {
	meta := &d.snapshot().meta
	for index := d.last; index > meta.Index; index-- {
		if log := d.log[index]; log != nil {
			if members, isChange := membersIn(log); isChange {
				return members, index
			}
		}
	}
	return meta.Configuration, meta.ConfigurationIndex
}
