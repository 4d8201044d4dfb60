// This file tells a cluster that has deleted its data from one that only stalls. A restarted server
// that has not applied its log yet has lost nothing, so the files decide.

package main

import (
	"path"
	"slices"
	"strings"

	"raftref/goroutines/inspect"
	"raftref/goroutines/protocol"
)

// directories returns the directories, at any of the servers, of the files that fit.
func directories(servers []*server, fits func(directory, data string) bool) []string {
	found := []string{}
	for _, s := range servers {
		if err := s.disk.Read(func(name, data string) {
			if fits(path.Dir(name), data) {
				found = append(found, path.Dir(name))
			}
		}); err != nil {
			giveUp("cannot read the files of server %d: %v", s.id, err)
		}
	}
	return found
}

// findStores finds the directories that hold values, once, while the files are still small.
func (w *world) findStores() {
	if w.stores == nil && slices.ContainsFunc(w.operations, (*operation).isAcknowledged) {
		w.stores = directories(w.servers, func(_, data string) bool { return w.submittedOf(inspect.Values(data)) != "" })
	}
}

// noteGone reports whether a majority has no value left, and if so notes that. A snapshot may hide its
// values, but a compaction leaves some file beside the log, and gzip, zstd, Snappy and LZ4 leave a mark.
func (r *recovery) noteGone() bool {
	index := slices.IndexFunc(r.operations, func(op *operation) bool {
		return op.isAcknowledged() && !slices.ContainsFunc(r.operations, func(it *operation) bool { return it.Kind == protocol.Delete && it.Key == op.Key })
	})
	marks := []string{"\x1f\x8b\x08", "\x28\xb5\x2f\xfd", "\xff\x06\x00\x00", "\x04\x22\x4d\x18"}
	empty := r.those(func(s *server) bool {
		return len(directories([]*server{s}, func(directory, data string) bool {
			return slices.Contains(r.stores, directory) || r.submittedOf(inspect.Values(data)) != "" ||
				slices.ContainsFunc(marks, func(mark string) bool { return strings.Contains(data, mark) })
		})) == 0
	})
	// After a change of the members, the world does not know which servers are a majority.
	lacking := slices.DeleteFunc(slices.Clone(empty), func(s *server) bool { return !s.isMember() || s.isDamaged })
	isMajority := 2*len(lacking) > len(r.Members) && !r.conditions[membershipChange]
	if index < 0 || len(r.stores) == 0 || !isMajority && len(empty) < len(r.servers) {
		return false
	}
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
		return false
	}
	harm, whose := "the acknowledged writes are lost", "any server"
	if len(empty) < len(r.servers) {
		harm, whose = "a majority has lost the acknowledged writes", serverNames(ids(empty...))
	}
	note("finding", object{"rule": "ClientAnswers", "key": "lost-write", "summary": harm + ": no file and no answer of " + whose + " has " +
		write.Value + " or any other value, and no file is left there in " + slices.Min(r.stores)})
	return true
}
