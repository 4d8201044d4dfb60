// This file implements raft.SnapshotStore for a simulated cluster of hashicorp/raft (main.go), and
// checks when the library takes, compacts and releases snapshots.
//
// A life is one server from a start to its next crash. Calls go through its enter or write, which
// may pause or crash it, and its failure draws an error. Each snapshot is compared with the
// committed log when it is stored. breaks reports a broken promise of the library's documentation.

package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// displaced is the kind of the event in which a store deletes a snapshot that has just arrived.
const displaced = "displaced"

var errNoSnapshot = errors.New("there is no such snapshot")

// A snapshotStore behaves as FileSnapshotStore does: a snapshot exists once its sink is closed, the
// list is ordered by term, index and age, and only the first few are retained.
type snapshotStore struct{ node *life }

// A snapshot is a stored snapshot, and also the raft.SnapshotSink through which it is written.
type snapshot struct {
	node     *life
	meta     raft.SnapshotMeta
	data     []byte
	isClosed bool
	isLocal  bool // taken from the server's own state machine, and not received from a leader
	// isUsed is false while the state machine has not been restored from it, or if Close has failed.
	// It is then stored, but the server goes on without it until its next start.
	isUsed bool
}

// snapshotUse is what a life has done with snapshots.
type snapshotUse struct {
	// These count what the library has yet to release or close.
	openStates, openSinks, openReaders int
	opened                             *snapshot // the last that it has opened
	highestIndex                       uint64    // of its log
	ownBase                            uint64    // the index of its last own snapshot, or of that at its start
	hadShortLog                        bool      // since its last snapshot, it has found its log to end before that
	dueSince                           time.Time // since when a snapshot is due
}

func (s snapshotStore) Create(version raft.SnapshotVersion, index, term uint64, members raft.Configuration, membersIndex uint64, _ raft.Transport) (sink raft.SnapshotSink, err error) {
	s.node.write("Create", func() {
		err = s.node.failure("Create", false)
		if err == nil {
			lastItem++
			s.node.openSinks++
			sink = &snapshot{node: s.node, meta: raft.SnapshotMeta{
				ID: fmt.Sprint(lastItem), Version: version, Index: index, Term: term, Configuration: members.Clone(), ConfigurationIndex: membersIndex,
			}}
		}
	})
	return sink, err
}

func (node *life) retainedSnapshots() []*snapshot {
	return node.disk.snapshots[:min(node.retained, len(node.disk.snapshots))]
}

func (s snapshotStore) List() (list []*raft.SnapshotMeta, err error) {
	err = s.node.read("List", func() {
		for _, stored := range s.node.retainedSnapshots() {
			list = append(list, stored.metadata())
		}
	})
	return list, err
}

func (s snapshotStore) Open(id string) (meta *raft.SnapshotMeta, data io.ReadCloser, err error) {
	node := s.node
	err = errNoSnapshot
	node.enter("Open", 0, func() {
		for _, stored := range node.retainedSnapshots() {
			if stored.meta.ID == id {
				node.opened = stored
				err = node.loadFailure("Open")
				if err == nil {
					node.openReaders++
					meta, data = stored.metadata(), &snapshotReader{data: bytes.NewReader(stored.data), node: node}
				}
			}
		}
	})
	return meta, data, err
}

// loadFailure is failure for a call that loads the last opened snapshot. NewRaft then tries an older
// one, and panics on purpose unless the log reaches back to that, so it gets no error in that case.
func (node *life) loadFailure(method string) error {
	if node.isRecovering { // it would go on with an older snapshot, whatever the log holds
		return nil
	}
	// After its start, a server loads a snapshot to send it, or to install the one that has just
	// arrived.
	if request := node.handling; !node.isStarting {
		installs := request != nil && request.stored == node.opened
		err := node.failure(method, installs)
		if err == nil && installs && method == "Read" && node.strikes() {
			err = node.fail(method)
		}
		if err != nil && installs && (chance(0.5) || node.exposes == halfRestored) { // another leader finds the installation half done
			node.isolate(request.from)
		}
		return err
	}
	if kept := node.retainedSnapshots(); kept[len(kept)-1] != node.opened {
		for index := kept[len(kept)-1].meta.Index + 1; index <= node.opened.meta.Index; index++ {
			if node.committedAt(position{index, node.disk.termAt(index)}) == nil {
				return nil
			}
		}
	}
	err := node.failure(method, true)
	node.disk.use(node.opened, err == nil)
	return err
}

type snapshotReader struct {
	data     *bytes.Reader
	node     *life
	isClosed bool
}

// Read may fail after half of the snapshot.
func (r *snapshotReader) Read(buffer []byte) (count int, err error) {
	switch node, toMiddle := r.node, r.data.Len()-int(r.data.Size()/2); {
	case node.scenario != diskFaults:
	case toMiddle > 0:
		buffer = buffer[:min(toMiddle, len(buffer))]
	case toMiddle == 0:
		node.enter("Read", 0, func() { err = node.loadFailure("Read") })
		if err != nil {
			return 0, err
		}
	}
	return r.data.Read(buffer)
}

func (r *snapshotReader) Close() error {
	if !r.isClosed {
		r.isClosed = true
		locked(func() { r.node.openReaders-- })
	}
	return nil
}

func (s *snapshot) position() position { return position{s.meta.Index, s.meta.Term} }

// metadata returns a copy of the snapshot's metadata, with its size.
func (s *snapshot) metadata() *raft.SnapshotMeta {
	meta := s.meta
	meta.Configuration = meta.Configuration.Clone()
	meta.Size = int64(len(s.data))
	return &meta
}

func (s *snapshot) ID() string { return s.meta.ID }

// Write may fail after a part of the data.
func (s *snapshot) Write(data []byte) (count int, err error) {
	node := s.node
	node.enter("Write", 0, func() {
		err = node.failure("Write", false)
		if err == nil {
			count = len(data)
		} else if node.scenario == diskFaults {
			count = random.Intn(len(data) + 1)
		}
		s.data = append(s.data, data[:count]...)
	})
	return count, err
}

func (s *snapshot) Cancel() error {
	if !s.isClosed {
		s.isClosed = true
		locked(func() { s.node.openSinks-- })
	}
	return nil
}

// Close checks the snapshot and makes it durable. After an error, the server's own snapshot may be
// stored all the same, as when FileSnapshotStore fails to sync its directory.
func (s *snapshot) Close() (err error) {
	if s.isClosed {
		return nil
	}
	s.isClosed = true
	node, d := s.node, s.node.disk
	node.write("Close", func() {
		node.checkRunning("SnapshotSink.Close")
		node.openSinks--
		err = node.failure("Close", false)
		if err != nil && !(node.scenario == diskFaults && s.isLocal && node.raft != nil && chance(0.5)) {
			return
		}
		node.dropHiddenLeftovers()
		noteCondition("snapshot")
		node.remember("snapshot", "stores a snapshot up to %v", s.position())
		node.checkSnapshot(s)
		if s.isLocal {
			node.recordSoFar()
		}
		d.snapshots = slices.Insert(d.snapshots, 0, s)
		slices.SortStableFunc(d.snapshots, func(a, b *snapshot) int {
			return cmp.Or(cmp.Compare(b.meta.Term, a.meta.Term), cmp.Compare(b.meta.Index, a.meta.Index))
		})
		node.highestIndex = max(node.highestIndex, s.meta.Index)
		// A leader's snapshot counts as a part of the log only once the state machine has loaded
		// it.
		if !s.isLocal && node.handling != nil {
			node.handling.stored = s
			if !slices.Contains(node.retainedSnapshots(), s) {
				node.remember(displaced, "loses that snapshot at once, since its store retains only later ones")
			}
		} else {
			d.use(s, err == nil)
			if node.raft != nil {
				node.recordChange()
			}
		}
	})
	return err
}

// checkReleased checks that an idle server has let go of all snapshots but those that it is sending.
// prefix begins the key of a finding.
func (node *life) checkReleased(prefix string) {
	switch {
	case node.openStates > 0:
		node.breaksAlways(releasesSnapshots, prefix+"Release", "does not release an FSMSnapshot")
		node.openStates = 0
	case node.openSinks > 0:
		node.breaksAlways(releasesSnapshots, prefix+"sink", "neither closes nor cancels a SnapshotSink")
	case node.openReaders > node.snapshotsInFlight:
		node.breaksAlways(releasesSnapshots, prefix+"reader", "does not close a snapshot that it has opened")
	}
}

// checkTrailing checks a deletion up to last. If that is the end of the log, it may also be a
// truncation, or follow a restore, such as that in NewRaft.
func (node *life) checkTrailing(last uint64) {
	isCompaction := last < node.disk.last || node.handling == nil && node.raft != nil && !node.isRewritten
	if least := node.lowest.TrailingLogs; isCompaction && last+least > max(node.highestIndex, node.disk.last) {
		node.breaks(trailingLogs, "too-few", "compacts up to index %d of %d; TrailingLogs is %d", last, node.disk.last, least)
	}
}

// checkThreshold checks that a snapshot that nobody has asked for was due.
func (node *life) checkThreshold() {
	count := node.highestIndex - node.ownBase
	least := node.lowest.SnapshotThreshold
	switch {
	case node.raft == nil || node.isAsked("Snapshot") || count >= least:
	case node.hadShortLog:
		node.breaksAlways(snapshotThreshold, "empty-log", "takes a snapshot because its log ends before its last one; SnapshotThreshold is %d", least)
	default:
		node.breaks(snapshotThreshold, "early", "takes a snapshot after %d entries; SnapshotThreshold is %d", count, least)
	}
	node.hadShortLog = false
	node.dueSince = time.Time{}
}

// checkSnapshotDue checks that an idle server does not put off a snapshot.
func (node *life) checkSnapshotDue() {
	d := node.disk
	interval := node.highest.SnapshotInterval
	switch {
	case d.last < d.base().index+node.config.SnapshotThreshold || node.machine.Index <= d.base().index:
		node.dueSince = time.Time{}
	case node.dueSince.IsZero():
		node.dueSince = time.Now()
	case node.waited(node.dueSince, node.deletedAt) > 2*interval:
		node.breaks(snapshotThreshold, "late", "takes no snapshot of %d entries for %v; SnapshotInterval is %v", d.last-d.base().index, node.waited(node.dueSince), interval)
	}
}
