// This file tests that a server of hashicorp/raft answers every call while it stays in one role,
// and goes on serving after a call has failed.
//
// parts.go runs these tests in virtual time, each on a loneServer, a server outside the simulated
// cluster. A partCheck's expect reports a broken promise of the library's documentation, and its
// require ends the test at an error.

package main

import (
	"cmp"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// checkCallsEnd makes each call at a server that never comes to lead. In the cluster, a call that one
// role ignores is answered in the next role.
func checkCallsEnd(p partCheck) {
	blank, preCandidate, candidate := p.newServer("a"), p.newServer("a"), p.newServer("a")
	candidate.config.PreVoteDisabled = true
	p.require("BootstrapCluster", preCandidate.bootstrap("a", "b"), candidate.bootstrap("a", "b"))
	for _, s := range []*loneServer{blank, preCandidate, candidate} {
		p.require("NewRaft", s.start())
		time.Sleep(3 * s.config.HeartbeatTimeout)
		expectEnd := func(name string, call func() raft.Future) {
			ends := endsWithin(20*s.config.ElectionTimeout, func() { _ = call().Error() })
			p.expect(ends, name, "does not answer "+name+" while it is a %v", s.State())
		}
		expectEnd("Apply", func() raft.Future { return s.Apply(nil, 0) })
		expectEnd("Barrier", func() raft.Future { return s.Barrier(0) })
		expectEnd("VerifyLeader", s.VerifyLeader)
		expectEnd("LeadershipTransfer", s.LeadershipTransfer)
		expectEnd("AddVoter", func() raft.Future { return s.AddVoter("c", "c", 0, 0) })
		expectEnd("RemoveServer", func() raft.Future { return s.RemoveServer("b", 0, 0) })
		expectEnd("GetConfiguration", func() raft.Future { return s.GetConfiguration() })
		expectEnd("Snapshot", func() raft.Future { return s.Snapshot() })
		expectEnd("Restore", func() raft.Future { return result{s.restoreTooLittle()} })
		expectEnd("BootstrapCluster", func() raft.Future { return s.BootstrapCluster(votersNamed("a", "b")) })
		expectEnd("Shutdown", s.Shutdown)
	}
}

func (s *loneServer) restoreTooLittle() error {
	return s.Restore(&raft.SnapshotMeta{Version: raft.SnapshotVersionMax, Size: 9}, strings.NewReader("[]"), 0)
}

// checkFailedCalls checks that a leader serves again after a call has failed. In the cluster, the fault
// that fails a call usually deposes the leader too, which clears what the call has left behind.
func checkFailedCalls(p partCheck) {
	transfer := func(s *loneServer) error { return s.LeadershipTransfer().Error() }
	silence := func(raft.RPC) {}
	for _, failure := range []struct {
		clause, text string
		onTimeoutNow func(raft.RPC)
		call         func(*loneServer) error
	}{
		{"transfer", "an unanswered TimeoutNow", silence, transfer},
		{"transfer", "a refused TimeoutNow", func(rpc raft.RPC) { rpc.Respond(&raft.TimeoutNowResponse{}, errDisk) }, transfer},
		{"transfer", "a TimeoutNow without effect", func(rpc raft.RPC) { rpc.Respond(&raft.TimeoutNowResponse{}, nil) }, transfer},
		{"transfer", "a transfer to a non-member", silence, func(s *loneServer) error { return s.LeadershipTransferToServer("c", "c").Error() }},
		{"change", "a change with an old prevIndex", silence, func(s *loneServer) error { return s.RemoveServer("b", 1, 0).Error() }},
		{"restore", "a Restore with too little data", silence, (*loneServer).restoreTooLittle},
	} {
		s, _ := p.leaderOfPeer(true, failure.onTimeoutNow)
		_ = failure.call(s) // other promises cover the result
		time.Sleep(5 * s.config.ElectionTimeout)
		err := cmp.Or(s.AddVoter("b", "b", 0, 0).Error(), s.Apply(nil, 0).Error())
		p.expect(err == nil || s.State() != raft.Leader, failure.clause, "still leads long after %v, but answers: %v", failure.text, err)
		s.Shutdown()
	}
}
