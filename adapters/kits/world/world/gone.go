// This file explains a cluster that does not recover: have its servers deleted their data, or do they
// only stall? A restarted server that has not applied its log yet has lost nothing, so the files
// decide. They are searched for the values that clients have written. recovery.go calls gone before it
// reports a stall.

package main

import (
	"path"
	"slices"
	"strings"

	"raftref/goroutines/inspect"
	"raftref/goroutines/protocol"
)

// directories returns the directories of a server's files that fit.
func (s *server) directories(fits func(directory, data string) bool) (found []string) {
	if err := s.disk.Read(func(name, data string) {
		if fits(path.Dir(name), data) {
			found = append(found, path.Dir(name))
		}
	}); err != nil {
		giveUp("cannot read the files of server %d: %v", s.id, err)
	}
	return found
}

// findStores finds each server's directories that hold acknowledged values. It looks only a few times,
// while the files are still small.
func (w *world) findStores() {
	const mostLooks = 4
	first := slices.IndexFunc(w.operations, (*operation).isAcknowledged)
	for _, s := range w.those(func(s *server) bool { return first >= 0 && s.stores == nil && s.looks < mostLooks }) {
		s.looks++
		s.stores = s.directories(func(_, data string) bool { return strings.Contains(inspect.Values(data), w.operations[first].Value) })
	}
}

// gone describes the members of a stalled cluster that have no value left, if there are any. Only a majority
// of them shows a loss, since a follower may erase its store to get a snapshot. A snapshot may hide its values,
// but a compaction leaves some file beside the log, and gzip, zstd, Snappy and LZ4 leave a mark.
func (r *recovery) gone() (text string, isLoss bool) {
	// The witness is an acknowledged write whose key no client has tried to delete.
	index := slices.IndexFunc(r.operations, func(op *operation) bool {
		return op.isAcknowledged() && !slices.ContainsFunc(r.operations, func(it *operation) bool { return it.Kind == protocol.Delete && it.Key == op.Key })
	})
	// These are the magic bytes of gzip, zstd, Snappy and LZ4.
	marks := []string{"\x1f\x8b\x08", "\x28\xb5\x2f\xfd", "\xff\x06\x00\x00", "\x04\x22\x4d\x18"}
	isEmpty := func(s *server) bool {
		return s.directories(func(directory, data string) bool {
			return slices.Contains(s.stores, directory) || r.submittedOf(inspect.Values(data)) != "" ||
				slices.ContainsFunc(marks, func(mark string) bool { return strings.Contains(data, mark) })
		}) == nil
	}
	empty := r.those(func(s *server) bool { return s.stores != nil && s.isMember() && !s.isDamaged && isEmpty(s) })
	if index < 0 || len(empty) == 0 {
		return "", false
	}
	// The files may mislead, so the empty servers are asked too. Any value in an answer clears
	// them.
	write, first := r.operations[index], len(r.operations)
	for _, kind := range []string{protocol.Read, protocol.Local, protocol.ReadAll} {
		for _, s := range empty {
			if s.offers(kind) {
				r.ask(s, item{Kind: kind, Key: write.Key})
			}
		}
	}
	if r.world.await(callTimeout*r.unit, func() bool {
		return slices.ContainsFunc(r.operations[first:], func(op *operation) bool { return op.hasSucceeded() && op.answer.Value != "" })
	}) {
		return "", false
	}
	text = "no file and no answer of " + serverNames(ids(empty...)) + " has " + write.Value +
		" or any other value, and no file is left there in " + slices.Min(empty[0].stores)
	if len(r.those(isEmpty)) == len(r.servers) {
		return "the acknowledged writes are lost: " + text, true
	} else if 2*len(empty) > len(r.those((*server).isMember)) {
		return "a majority has deleted acknowledged writes: " + text, true
	}
	// A minority is no loss. The text is then appended to the report of the stall.
	return "; " + text, false
}
