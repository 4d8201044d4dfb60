// This file is the kit's API for faults of the disk. An adapter names the DiskFaults that its Raft
// should survive, and the kit injects them into the calls on files (package disk). A Raft whose
// storage is not in files wraps its accesses in TryWrite, TrySync and TryRead instead.

package goroutines

import (
	"fmt"
	"os"
	"syscall"

	"raftref/goroutines/disk"
	"raftref/goroutines/protocol"
)

// DiskFaults is a set of faults of the disk. A pass names those that an adapter leaves out.
//
// After an error or damage, a server may stop by an exit or a panic, step down, refuse, retry, or stay
// silent until it is restarted. It must not grant a vote or acknowledge an entry that is not durable.
type DiskFaults = protocol.DiskFaults

const (
	// WriteErrors let a call fail that writes, creates, truncates, renames or removes a file, with EIO
	// or ENOSPC. A write may be short.
	WriteErrors = protocol.WriteErrors
	// SyncErrors let a sync fail. It may drop the unsynced data, as on Linux: that stays readable until
	// the process ends, but only writing it again makes it durable.
	SyncErrors = protocol.SyncErrors
	// ReadErrors let a call fail that opens, stats or reads a file, or lists a directory.
	ReadErrors = protocol.ReadErrors
	// ReorderedWrites lets a power loss undo an unsynced creation, rename or removal even if later changes
	// of other names survive, which ext4 and XFS do not do. See also Config.BarePOSIX.
	ReorderedWrites = protocol.ReorderedWrites
	// ReorderedCompletions need not be set: concurrent syncs always complete in any order.
	ReorderedCompletions = protocol.ReorderedCompletions
	// TornRecords is damage: an unsynced append ends at any byte, or in zeros. Without it, a power loss
	// tears only between sectors. Damage hits a minority, and only in runs without a change of the members.
	TornRecords = protocol.TornRecords
	// BadRecords is damage: a few synced bytes become zeros, even in the last record. The server may
	// stop or abstain for ever, but must not vote or stand as if it had lost nothing.
	BadRecords = protocol.BadRecords
)

// TryWrite is for a Raft with a storage interface, whose calls on files raft-ref does not see. It calls
// save, and returns nil. With WriteErrors it may return an error, with or without calling save. No call
// on a file fails within save.
func (s *Server) TryWrite(save func()) error { return disk.Try(disk.Writes, save) }

// TrySync is TryWrite for SyncErrors. It takes the time of a sync. The function may be nil.
func (s *Server) TrySync(sync func()) error { return disk.Try(disk.Syncs, sync) }

// TryRead is TryWrite for ReadErrors. It calls load only if it returns nil. The function may be nil.
func (s *Server) TryRead(load func()) error { return disk.Try(disk.Reads, load) }

// DiskError returns an error for a fault that the adapter injects itself. It counts as one of raft-ref's.
func (s *Server) DiskError() error {
	report(protocol.Report{HasDiskError: true})
	return syscall.EIO
}

// MarkDamaged tells that the adapter has damaged this server's storage itself. It may do so only at a
// minority of the servers.
func (s *Server) MarkDamaged() { report(protocol.Report{IsDamaged: true}) }

// Stop stops the server on purpose, and does not return. It is started again later. After an error or
// damage, an exit or a panic is the same.
func (s *Server) Stop(reason any) {
	report(protocol.Report{Stops: true})
	fmt.Fprintf(os.Stderr, "\n%v\n", reason)
	os.Exit(1)
}

// Resume reports the last index that a durable state machine really holds at the start; if it is
// empty, the index before the log's first. ApplyAt must go on right after it.
func (s *Server) Resume(index any) {
	s.hasResumed = true
	report(protocol.Report{Applied: &protocol.Application{IsResumed: true, Index: new(integer("the index of Server.Resume", index))}})
}

// requireResume checks that the entries of a durable state machine can be judged.
func (s *Server) requireResume(application protocol.Application) {
	switch s.hasResumed = s.hasResumed || application.IsRestore; {
	case !s.isDurable || application.IsRestore:
	case application.Index == nil:
		mistake("Config.DurableMachine needs the index of each entry: call Server.ApplyAt instead of Server.Apply")
	case !s.hasResumed:
		mistake("Config.DurableMachine is set, but an entry is applied before Server.Resume: call that at each start, with the last index that the state machine holds")
	}
}
