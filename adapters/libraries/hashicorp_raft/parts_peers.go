// This file tests how a leader of hashicorp/raft treats a single peer that answers by a script, or
// has another protocol version.
//
// parts.go runs these tests in virtual time, outside the simulated cluster. A partCheck's expect
// reports a broken promise of the library's documentation, and its require ends the test at an
// error.

package main

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// checkMixedVersions adds a server of a neighbouring protocol version over NetworkTransport, as an
// upgrade does. It may need a snapshot, which may be of version 0.
func checkMixedVersions(p partCheck) {
	for _, versions := range [][2]raft.ProtocolVersion{{1, 2}, {2, 1}, {2, 3}, {3, 2}} {
		a := p.newServer("a")
		b := p.newServer("b")
		layers := streamLayers{}
		for i, s := range []*loneServer{a, b} {
			s.config.ProtocolVersion = versions[i]
			s.link, _ = layers.listen(s.link.LocalAddr(), raft.NetworkTransportConfig{MaxPool: 2})
		}
		a.lead("a").apply(2)
		if chance(0.6) {
			p.require("Snapshot", a.Snapshot().Error())
			if chance(0.5) {
				a.stores.snapshots[0].downgrade()
			}
		}
		p.require("NewRaft", b.start())
		if versions[0] < 2 {
			p.require("AddPeer", a.AddPeer("b").Error())
		} else {
			p.require("AddVoter", a.AddVoter("b", "b", 0, 0).Error())
		}
		a.apply(1)
		agree := eventually(func() bool {
			return slices.Equal(a.machine.commands, b.machine.commands) && slices.Equal(a.members(), b.members())
		})
		p.expect(agree, "replication", "of version %d does not bring a follower of version %d up to date", versions[0], versions[1])
		a.stop()
		b.stop()
	}
}

// A script answers an AppendEntries. A nil response is never sent.
type script func(*raft.AppendEntriesRequest) (*raft.AppendEntriesResponse, error)

func accept(request *raft.AppendEntriesRequest) (*raft.AppendEntriesResponse, error) {
	return &raft.AppendEntriesResponse{Term: request.Term, Success: true}, nil
}

func isHeartbeat(request *raft.AppendEntriesRequest) bool {
	return request.PrevLogEntry == 0 && len(request.Entries) == 0
}

// leaderOfScript returns a leader, and the script of its peer "b", which at first accepts everything.
// Unless it votes, the leader does not depend on that peer.
func (p partCheck) leaderOfScript(votes bool) (*loneServer, *script) {
	return p.leaderOfPeer(votes, func(raft.RPC) {})
}

// leaderOfPeer is leaderOfScript with a handler for the peer's TimeoutNow.
func (p partCheck) leaderOfPeer(votes bool, onTimeoutNow func(raft.RPC)) (*loneServer, *script) {
	s, layers, answer := p.newServer("a"), streamLayers{}, script(accept)
	s.config.CommitTimeout = time.Second / 4
	s.config.MaxAppendEntries = 4
	s.link, _ = layers.listen("a", raft.NetworkTransportConfig{MaxPool: 2})
	peer, _ := layers.listen("b", raft.NetworkTransportConfig{})
	go func() {
		for rpc := range peer.Consumer() {
			Loop("a script")
			switch request := rpc.Command.(type) {
			case *raft.TimeoutNowRequest:
				onTimeoutNow(rpc)
			case *raft.AppendEntriesRequest:
				if response, err := answer(request); response != nil {
					rpc.Respond(response, err)
				}
			}
		}
	}()
	add := s.lead("a").AddNonvoter
	if votes {
		add = s.AddVoter
	}
	p.require("a change", add("b", "b", 0, 0).Error())
	time.Sleep(time.Second)
	return s, &answer
}

// checkPace checks that a leader sends entries without waiting for a timer, unless its peer fails.
func checkPace(p partCheck) {
	s, answer := p.leaderOfScript(true)
	defer s.Shutdown()
	began := time.Now()
	s.apply(40)
	p.expect(time.Since(began) < 10*s.config.CommitTimeout, "new-entries", "needs %v for 40 writes on a network without delay", time.Since(began))
	p.require("DemoteVoter", s.DemoteVoter("b", 0, 0).Error())
	time.Sleep(time.Second)
	// The peer's log agrees up to index 5. It ends there, or goes on with other entries.
	for _, end := range []uint64{5, s.LastIndex()} {
		matched := uint64(5)
		refusals := 0
		*answer = func(request *raft.AppendEntriesRequest) (*raft.AppendEntriesResponse, error) {
			if request.PrevLogEntry > matched {
				refusals++
				return &raft.AppendEntriesResponse{Term: request.Term, LastLog: end, NoRetryBackoff: true}, nil
			}
			matched = max(matched, request.PrevLogEntry+uint64(len(request.Entries)))
			return accept(request)
		}
		time.Sleep(8 * s.config.CommitTimeout)
		p.expect(matched == s.LastIndex(), "catch-up", "waits between its requests to a follower that is behind")
		p.expect(end > 5 || refusals < 10, "last-log", "is refused %d times by a follower that names the end of its log", refusals)
	}
	// The peer refuses all entries, first plainly and then with an error. The leader must back off.
	for _, err := range []error{nil, errDisk} {
		requests := 0
		*answer = func(request *raft.AppendEntriesRequest) (*raft.AppendEntriesResponse, error) {
			if isHeartbeat(request) {
				return accept(request)
			}
			requests++
			return &raft.AppendEntriesResponse{Term: request.Term, LastLog: request.PrevLogEntry}, err
		}
		for range 50 {
			s.apply(1)
			time.Sleep(10 * time.Millisecond)
		}
		p.expect(requests < 40, "back-off", "sends %d requests to a failing follower in half a second", requests)
		*answer = accept
		time.Sleep(3 * time.Second)
	}
}

// checkContact checks that only a follower's answer counts as contact with it.
func checkContact(p partCheck) {
	s, answer := p.leaderOfScript(true)
	defer s.Shutdown()
	*answer = func(request *raft.AppendEntriesRequest) (*raft.AppendEntriesResponse, error) {
		if isHeartbeat(request) { // on the fast path, while the main loop is blocked
			return &raft.AppendEntriesResponse{Term: request.Term + 1}, nil
		}
		return nil, nil
	}
	time.Sleep(6 * time.Second)
	p.expect(s.State() != raft.Leader, "refused-heartbeats", "keeps its lease by heartbeats that are refused with a later term")

	s, answer = p.leaderOfScript(false)
	defer s.Shutdown()
	silentSince := time.Now()
	*answer = func(*raft.AppendEntriesRequest) (*raft.AppendEntriesResponse, error) { return nil, nil }
	s.RegisterObserver(raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		failed, _ := o.Data.(raft.FailedHeartbeatObservation)
		p.expect(!failed.LastContact.After(silentSince), "timeout", "takes the timeout of a request for contact with the follower")
		return false
	}))
	time.Sleep(4 * time.Second)
}
