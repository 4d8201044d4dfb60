// This file computes a server's fingerprint, by which the checker raft-ref recognizes a state that
// it has explored before. The fingerprint encodes the internal fields of the library's node and of
// the application around it. It finds them by reflection, and so covers fields that a fork adds.

package main

import (
	"slices"

	"raftref/kit"
)

// fingerprinter leaves out these fields.
var fingerprinter = kit.NewFingerprinter(
	// These are constant, or have no influence.
	"server.settings", "MemoryStorage.callStats", "raft.randomizedElectionTimeout",
	// These are in the State or elsewhere. A waiting message counts once, or each repeated request
	// would lead to a new state while the disk is busy.
	"raftLog.storage", "Ready.Messages", "write.messages", "volatile.stable",
	"write.responses", "raft.msgs", "raft.msgsAfterAppend", "volatile.node", "volatile.current",
	// These only serve checks, and would tell apart states that behave alike.
	"write.checksum", "monitor.handedOut", "monitor.lastSent", "monitor.lastSentSum",
)

// Fingerprint returns the encoding of the server, and of the queued responses to itself.
func (s *server) Fingerprint() string {
	parts := []any{s}
	for _, w := range s.writes {
		parts = s.appendResponses(parts, w.responses)
	}
	return fingerprinter.Of(s.appendResponses(parts, s.unsentResponses())...)
}

// appendResponses adds whether there are responses, and those for this server. Responses move from
// the node to a write, so both must count alike, or equal fingerprints would have unequal successors.
func (s *server) appendResponses(parts []any, responses []pbMessage) []any {
	isForOther := func(m pbMessage) bool { return get(m.To) != s.config.ID }
	return append(parts, len(responses) > 0, slices.DeleteFunc(slices.Clone(responses), isForOther))
}

// encoding returns the encoding of any value.
func encoding(value any) string { return fingerprinter.Of(value) }
