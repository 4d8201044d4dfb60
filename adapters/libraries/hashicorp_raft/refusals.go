// This file checks that a server of hashicorp/raft, in a simulated cluster (main.go), refuses a
// request only for a reason. The rules of Raft allow any refusal, since it is always safe, but a
// needless one delays or prevents progress.
//
// In each switch, an empty case is a valid reason. Any other refusal goes to breaks, which reports
// a broken promise of the library. A life is one server from a start to its next crash, and a
// delivery is a request that has reached it.

package main

import "github.com/hashicorp/raft"

// checkRefused checks a request that the main loop has refused without an error.
func (node *life) checkRefused(request *delivery) {
	d := node.disk
	switch {
	case node.isStopping || request.isOvertaken || request.term < node.term:
	case request.isSnapshot:
		if !d.holds(request.last) {
			node.breaks(reportsErrors, "snapshot", "fails to install a snapshot up to %v, but reports no error", request.last)
		}
	case node.failures > request.failures || node.isRewritten:
	case request.isVote:
		node.checkRefusedVote(request)
	case request.method == heartbeat || request.previous.index > d.base().index && d.holds(request.previous):
		node.breaks(takesEntries, "", "refuses %v, although its term and its log fit", request.message)
	}
}

func (node *life) checkRefusedVote(request *delivery) {
	d := node.disk
	members, index := d.members()
	status := statusOf(request.from, members)
	isVote := request.method == requestVote
	followsOther := request.leader != "" && request.leader != addressOf(request.from) && !request.isTransfer
	switch {
	case followsOther || status == absent && index > 0: // index 0 means that it knows no members
	case isVote && node.term < request.term:
		node.breaks(grantsVotes, "term", "stays in term %d after %v from server %d, which is %v", node.term, request.message, request.from, status)
	case status == learner || d.end().isAhead(request.last):
	case request.term == node.term && (!isVote || d.vote() != nobody && d.vote() != request.from):
	default:
		node.breaks(grantsVotes, request.method, "refuses %v from server %d, although its log ends at %v and it knows no other leader", request.message, request.from, d.end())
	}
}

// checkMayStand checks that a follower which starts an election has a vote. It may have lost that
// by its last configuration, which may not be committed (dissertation §4.2.2).
func (node *life) checkMayStand() {
	_, index := node.disk.members()
	change := node.created[position{index, node.disk.termAt(index)}]
	hasVote := func(members raft.Configuration) bool { return statusOf(node.server, members) == voter }
	if change != nil && !node.isRewritten && !hasVote(change.members) && !hasVote(change.previous.members) {
		node.breaks(nonVoterWaits, "", "becomes a candidate, although it has no vote before or after the configuration at index %d", index)
	}
}
