// These tests cover the rules and properties that the harness checks itself. Each clause has a
// situation that breaks it, and a similar one that does not. They are compiled with the harness.

package main

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// A scene is three voters a, b and c, and a spare server. Each voter has the configuration at index
// 1, and the command at index 2 that a has created as the leader of term 2.
type scene struct {
	a, b, c *life
	isWrong bool
}

// or returns the first value in the situation that breaks the clause, and else the second.
func or[T any](s scene, wrong, right T) T {
	if s.isWrong {
		return wrong
	}
	return right
}

func command(index, term uint64) *raft.Log {
	return &raft.Log{Index: index, Term: term, Data: []byte("x=")}
}

func configuration(voters []int, learners ...int) (members raft.Configuration) {
	for _, server := range voters {
		members.Servers = append(members.Servers, raft.Server{ID: idOf(server)})
	}
	for _, server := range learners {
		members.Servers = append(members.Servers, raft.Server{ID: idOf(server), Suffrage: raft.Nonvoter})
	}
	return members
}

func changeTo(index, term uint64, members raft.Configuration) *raft.Log {
	return &raft.Log{Index: index, Term: term, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(members)}
}

var three = configuration([]int{0, 1, 2})

func (node *life) stores(log *raft.Log) {
	node.checkStored(log)
	node.disk.store(log)
}

func (node *life) creates(log *raft.Log) {
	node.ownVote, node.term, node.role = log.Term, log.Term, raft.Leader
	node.stores(log)
}

func (node *life) copies(log *raft.Log) {
	node.received[positionOf(log)] = true
	node.stores(log)
}

func snapshotOf(last position, lastCommand uint64, members raft.Configuration, membersIndex uint64) *snapshot {
	meta := raft.SnapshotMeta{Index: last.index, Term: last.term, Configuration: members, ConfigurationIndex: membersIndex}
	return &snapshot{meta: meta, data: []byte(asJSON(state{Index: lastCommand})), isUsed: true}
}

func (node *life) installs(last position) {
	node.commit(last)
	node.disk.snapshots = []*snapshot{snapshotOf(last, last.index, three, 1)}
	node.checkInstalled(last)
}

func (node *life) sends(request any) {
	sent := &exchange{message: messageOf(request)}
	sent.isSnapshot = sent.method == installSnapshot
	node.checkSent(sent)
}

func (node *life) handsOver(server int) {
	node.calls = []*openCall{{name: "LeadershipTransfer", began: time.Now()}}
	node.checkTarget(server)
}

// verifies completes a VerifyLeader of line 5, after an answer of peer to a request of this line.
func (node *life) verifies(members raft.Configuration, peer, line int) {
	began := time.Now()
	node.answers[peer] = exchange{line: line, returned: began}
	node.checkConfirmed(members, 5, began)
}

var clauses = []struct {
	rule, key string
	play      func(s scene)
}{
	{"APPEND-TRUTHFUL", "sends-from-other-log", func(s scene) {
		s.a.sends(&raft.AppendEntriesRequest{Term: 2, PrevLogEntry: 1, PrevLogTerm: or[uint64](s, 2, 1), Entries: []*raft.Log{command(2, 2)}})
	}},
	{"APPEND-TRUTHFUL", "sends-from-other-log", func(s scene) {
		s.a.sends(&raft.AppendEntriesRequest{Term: 2, PrevLogEntry: 1, PrevLogTerm: 1, Entries: []*raft.Log{command(2, or[uint64](s, 1, 2))}})
	}},
	{"APPEND-TRUTHFUL", "sends-from-other-log", func(s scene) {
		s.a.creates(command(3, 2))
		first := or(s, &raft.Log{Index: 2, Term: 2}, command(2, 2))
		s.a.sends(&raft.AppendEntriesRequest{Term: 2, PrevLogEntry: 1, PrevLogTerm: 1, Entries: []*raft.Log{first, command(3, 2)}})
	}},
	{"APPEND-TRUTHFUL", "sends-from-other-log", func(s scene) {
		s.a.sends(&raft.InstallSnapshotRequest{Term: 2, LastLogIndex: 2, LastLogTerm: or[uint64](s, 1, 2), Configuration: raft.EncodeConfiguration(three)})
	}},
	{"LogMatching", "spliced-log", func(s scene) {
		s.a.creates(command(3, 2))
		s.a.creates(command(4, 2))
		s.c.creates(command(3, 3))
		s.b.received[position{4, 2}], s.b.leftovers = true, map[uint64]leftover{4: {*command(4, 2), position{3, 2}}}
		s.b.copies(command(3, or[uint64](s, 3, 2)))
		s.b.storeLeftovers(4)
	}},
	{"APPEND-COMMIT", "sends-later-commit", func(s scene) {
		s.a.term = or[uint64](s, 3, 2)
		s.a.checkCommit(2)
		s.a.sends(&raft.AppendEntriesRequest{Term: 2, PrevLogEntry: 2, PrevLogTerm: 2, LeaderCommitIndex: 2})
	}},
	{"LEASE-TRANSFER", "false-transfer", func(s scene) {
		s.b.timeoutNows = 1
		s.b.sends(&raft.RequestVoteRequest{Term: 3, LeadershipTransfer: true})
		s.b.sends(&raft.RequestVoteRequest{Term: or[uint64](s, 4, 3), LeadershipTransfer: true})
	}},
	{"TRANSFER-TARGET", "target-behind", func(s scene) {
		s.a.creates(command(3, 2))
		s.b.copies(command(3, 2))
		s.a.handsOver(or(s, 2, 1))
	}},
	{"TRANSFER-TARGET", "new-target-behind", func(s scene) {
		added := changeTo(3, 2, configuration([]int{0, 1, 2, 3}))
		s.a.creates(added)
		s.b.copies(added)
		s.a.handsOver(or(s, 3, 1))
	}},
	{"TRANSFER-TARGET", "target-no-voter", func(s scene) {
		demoted := changeTo(3, 2, configuration([]int{0, 2}, 1))
		s.a.creates(demoted)
		s.b.copies(demoted)
		s.a.namedTargets = []int{or(s, nobody, 1)}
		s.a.handsOver(1)
	}},
	{"TRANSFER-TARGET", "entry-after-timeout-now", func(s scene) {
		s.a.lowest.ElectionTimeout = or(s, time.Hour, 0)
		s.a.handsOver(1)
		s.a.creates(command(3, 2))
	}},
	{"MonotonicTerm", "stores-lower-term", func(s scene) { s.a.checkTerm(or[uint64](s, 1, 2)) }},
	{"LogMatching", "stores-different-entry", func(s scene) { s.b.copies(or(s, &raft.Log{Index: 2, Term: 2}, command(2, 2))) }},
	{"LEADER-APPEND-ONLY", "appends-out-of-order", func(s scene) { s.a.creates(command(or[uint64](s, 4, 3), 2)) }},
	{"LEADER-APPEND-ONLY", "appends-out-of-order", func(s scene) { s.a.creates(command(or[uint64](s, 2, 3), 3)) }},
	{"ElectionSafety", "second-leader-appends", func(s scene) { s.b.creates(command(3, or[uint64](s, 2, 3))) }},
	{"VOTE-REQUEST-DURABLE", "leads-before-vote-stored", func(s scene) {
		s.b.ownVote = or[uint64](s, 2, 3)
		s.b.stores(command(3, 3))
	}},
	{"LeaderCompleteness", "leads-without-committed", func(s scene) {
		s.a.creates(command(3, 2))
		s.a.checkCommit(or[uint64](s, 3, 2))
		s.b.creates(command(3, 3))
	}},
	{"COMMIT-STABLE", "deletes-committed", func(s scene) {
		s.a.checkCommit(2)
		s.b.installs(or(s, position{1, 1}, position{2, 2}))
		s.b.checkDeleted(position{2, 2})
	}},
	{"COMMIT-STABLE", "deletes-committed", func(s scene) { // Figure 8: the commit may be of a later term
		s.a.checkTerm(or[uint64](s, 2, 4))
		s.a.checkCommit(2)
		s.b.checkDeleted(position{2, 2})
	}},
	{"StateMachineOrder", "applies-out-of-order", func(s scene) { s.a.checkApplied(command(2, 2), or[uint64](s, 2, 0)) }},
	{"StateMachineOrder", "applies-out-of-order", func(s scene) {
		s.a.creates(command(3, 2))
		s.a.checkApplied(command(3, 2), or[uint64](s, 0, 2))
	}},
	{"StateMachineOrder", "applies-non-command", func(s scene) { s.a.checkApplied(s.a.disk.log[or[uint64](s, 1, 2)], 0) }},
	{"StateMachineSafety", "applies-other-command", func(s scene) { s.a.checkApplied(or(s, &raft.Log{Index: 2, Term: 2}, command(2, 2)), 0) }},
	{"StateMachineSafety", "commits-invented-entry", func(s scene) { s.a.checkApplied(command(2, or[uint64](s, 3, 2)), 0) }},
	{"StateMachineSafety", "commits-different-entry", func(s scene) {
		s.a.creates(command(3, 2))
		s.b.creates(command(3, 3))
		s.b.checkCommit(3)
		s.a.checkCommit(or[uint64](s, 3, 2))
	}},
	{"SNAPSHOT-SOURCE", "invented-snapshot", func(s scene) {
		taken := snapshotOf(position{2, 2}, 2, three, 1)
		taken.data = taken.data[:or(s, 4, len(taken.data))]
		s.a.checkSnapshot(taken)
	}},
	{"SNAPSHOT-APPLIED", "snapshot-last-command", func(s scene) { s.a.checkSnapshot(snapshotOf(position{2, 2}, or[uint64](s, 0, 2), three, 1)) }},
	{"SNAPSHOT-MEMBERS", "snapshot-members", func(s scene) {
		s.a.checkSnapshot(snapshotOf(position{2, 2}, 2, or(s, configuration([]int{0, 1, 2}, 3), three), 1))
	}},
	{"SNAPSHOT-MEMBERS", "snapshot-members-index", func(s scene) { s.a.checkSnapshot(snapshotOf(position{2, 2}, 2, three, or[uint64](s, 2, 1))) }},
	{"SNAPSHOT-KEEPS", "keeps-conflicting-log", func(s scene) {
		s.a.creates(command(3, 2))
		s.b.creates(command(3, 3))
		or(s, s.a, s.b).installs(position{3, 3})
	}},
	{"SNAPSHOT-KEEPS", "keeps-uncommitted-prefix", func(s scene) {
		s.a.creates(command(3, 2))
		s.b.creates(command(3, 3))
		s.b.creates(command(4, 3))
		or(s, s.a, s.c).installs(position{4, 3})
	}},
	{"REMOVED-LEADER", "removed-leader-stays", func(s scene) {
		s.a.creates(changeTo(3, 2, configuration([]int{1, 2}, 0)))
		s.a.checkCommit(or[uint64](s, 3, 2))
		s.a.checkRemoved(s.a.disk.members())
	}},
	{"QUORUM-CHECK", "isolated-leader-stays", func(s scene) {
		s.a.config.LeaderLeaseTimeout, s.a.links[or(s, 3, 1)].heardAt = time.Hour, time.Now()
		s.a.checkLease(configuration([]int{0, 1, 2}, 3))
	}},
	{"READ-CONFIRMED", "verify-early-replies", func(s scene) { s.a.verifies(three, 1, or(s, 5, 6)) }},
	{"READ-CONFIRMED", "verify-without-majority", func(s scene) { s.a.verifies(or(s, configuration([]int{0, 1, 2, 3}), three), 1, 6) }},
	{"READ-CONFIRMED", "verify-counts-non-voter", func(s scene) { s.a.verifies(configuration([]int{0, 1, 2}, 3), or(s, 3, 1), 6) }},
	{"READ-CONFIRMED", "verify-counts-itself", func(s scene) { s.a.verifies(or(s, configuration([]int{1, 2}), three), 1, 6) }},
	{"VOTE-STORED-WITH-TERM", "torn-vote", func(s scene) {
		s.b.tearsVote = s.isWrong
		s.b.crash(never)
	}},
	{"ClientAnswers", "refused-write-applied", func(s scene) {
		s.a.writes = []*operation{{refusal: raft.ErrNotLeader}, {}}
		s.a.noteApplied(or(s, "x=1", "x=2"))
	}},
	{"ClientAnswers", "no-response", func(s scene) {
		s.a.checkCommit(2)
		s.a.checkWritten("x=", 2, or(s, "y=", "x="))
	}},
	{"ClientAnswers", "answered-index", func(s scene) {
		s.a.checkCommit(2)
		s.a.checkWritten("x=", or[uint64](s, 1, 2), "x=")
	}},
	{"ClientAnswers", "change-not-committed/RemoveServer", func(s scene) { s.a.removes(2, or[uint64](s, 2, 3), 1) }},
	{"ClientAnswers", "previous-index-ignored", func(s scene) { s.a.removes(2, 3, or[uint64](s, 2, 1)) }},
	{"ClientAnswers", "change-without-effect/RemoveServer", func(s scene) { s.a.removes(or(s, 1, 2), 3, 1) }},
}

// removes removes server 2 at index 3, and answers a request to remove this server.
func (node *life) removes(server int, commitIndex, previousIndex uint64) {
	node.creates(changeTo(3, 2, configuration([]int{0, 1})))
	node.checkCommit(commitIndex)
	removal := change{name: "RemoveServer", outcome: map[memberStatus]memberStatus{absent: absent, voter: absent}}
	node.checkChange(removal, server, "", previousIndex, position{3, 2})
}

func newScene(isWrong bool) scene {
	clear(reported)
	c := newCluster(features{voters: 3, spares: 1}, settings{template: *raft.DefaultConfig(), notifyCh: "none"})
	s := scene{c.newLife(0), c.newLife(1), c.newLife(2), isWrong}
	for _, node := range []*life{s.a, s.b, s.c} {
		node.storeTerm(2)
		node.stores(changeTo(1, 1, three))
	}
	s.a.creates(command(2, 2))
	s.b.copies(command(2, 2))
	s.c.copies(command(2, 2))
	return s
}

func TestEachClause(t *testing.T) {
	for number, clause := range clauses {
		for _, isWrong := range []bool{false, true} {
			s := newScene(isWrong)
			clause.play(s)
			expected := or(s, []string{clause.rule + clause.key}, nil)
			if found := slices.Sorted(maps.Keys(reported)); !slices.Equal(found, expected) {
				t.Errorf("clause %d gives %v instead of %v", number, found, expected)
			}
		}
	}
}

func expectReported(t *testing.T, expected ...string) {
	t.Helper()
	if found := slices.Sorted(maps.Keys(reported)); !slices.Equal(found, expected) {
		t.Errorf("reports %v instead of %v", found, expected)
	}
}

func TestOnlyANewRoleRestartsTheTimer(t *testing.T) {
	for between, expected := range map[raft.RaftState]string{
		raft.Shutdown: shutdownIsFinal.Name,
		raft.Leader:   heartbeatTimeout.Name + "early",
	} {
		node := newScene(false).b
		node.isAskedToStop, node.lowest.HeartbeatTimeout = true, time.Hour
		for _, role := range []raft.RaftState{between, raft.Follower} {
			before := node.role
			node.role = role
			node.noteRole(before)
		}
		node.checkTimedOut()
		expectReported(t, expected)
	}
}

func TestAFollowerWhoseStoreDropsTheLeadersSnapshot(t *testing.T) {
	for isUsed, key := range map[bool]string{false: "lag/unrestored-snapshot", true: "lag/displaced-snapshot"} {
		s, later := newScene(false), snapshotOf(position{3, 2}, 3, three, 1)
		later.isUsed, s.b.retained, s.b.disk.snapshots = isUsed, 1, []*snapshot{later}
		sent := snapshotOf(position{2, 2}, 2, three, 1)
		sent.node, sent.meta.ID, s.b.handling = s.b, "sent", &delivery{}
		must("Close", sent.Close())
		if _, _, err := (snapshotStore{s.b}).Open("sent"); err != errNoSnapshot {
			t.Errorf("Open gives %v", err)
		}
		s.b.explainLag(s.a)
		expectReported(t, progress+key)
	}
}

// Server a is away. Server b has the best log, and needs the vote of the candidate c.
func TestACandidateThatNamesALeader(t *testing.T) {
	for _, test := range []struct {
		leader int
		heard  time.Duration // after the start of its campaign
		key    string
	}{{0, time.Second, "led-candidate"}, {0, -time.Second, "no-answer"}, {1, time.Second, "no-answer"}} {
		s := newScene(false)
		s.a.lives, s.a.away[0] = []*life{s.a, s.b, s.c}, true
		s.b.disk.store(command(3, 2))
		s.b.role, s.c.role, s.c.observedLeader.LeaderAddr = raft.Candidate, raft.Candidate, addressOf(test.leader)
		s.c.heardAt = s.c.roleSince.Add(test.heard)
		s.b.explainNoLeader()
		expectReported(t, progress+"no-leader/"+test.key)
	}
}

// Server a has added the spare server, and is away. Servers b and c lack that change, and can win.
func TestAFollowerThatVotesInsteadOfStanding(t *testing.T) {
	for _, test := range []struct {
		name     string
		voters   []int // in the configuration of the spare server
		votedFor int
		ago      time.Duration
		key      string
	}{
		{"for a member that is refused as unknown", []int{0, 1, 2, 3}, 3, 0, "unfinished-change"},
		{"too long ago", []int{0, 1, 2, 3}, 3, 4 * time.Hour, "no-leader/no-election"},
		{"for a server without a vote", []int{0, 1, 2}, 3, 0, "no-leader/no-election"},
		{"for a member that all know", []int{0, 1, 2, 3}, 2, 0, "no-leader/no-election"},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := newScene(false)
			spare, added := s.a.newLife(3), changeTo(3, 2, configuration(test.voters))
			s.a.lives, s.a.away[0] = []*life{s.a, s.b, s.c, spare}, true
			for _, log := range []*raft.Log{changeTo(1, 1, three), command(2, 2), added} {
				spare.disk.store(log)
			}
			for _, node := range []*life{s.b, s.c} {
				node.config.HeartbeatTimeout = time.Hour
				node.votedFor, node.votedAt = test.votedFor, time.Now().Add(-test.ago)
			}
			s.b.explainNoLeader()
			expectReported(t, progress+test.key)
		})
	}
}

// Server a leads twice. A peer replies first with term 9, and then with term 12.
func TestALeaderThatIsDeposedAgain(t *testing.T) {
	for _, test := range []struct {
		peer       int
		secondTerm uint64
		key        string
	}{{2, 3, "non-voter-ahead"}, {2, 2, "deposed"}, {2, 10, "deposed"}, {1, 3, "deposed"}} {
		s := newScene(false)
		s.a.lives, s.a.ledAt = []*life{s.a, s.b, s.c}, time.Now()
		s.a.disk.store(changeTo(3, 2, configuration([]int{0, 1}, 2)))
		for _, terms := range [][2]uint64{{2, 9}, {test.secondTerm, 12}} {
			sent := &exchange{message: message{method: appendEntries, term: terms[0]}}
			s.a.term, sent.to = sent.term, test.peer
			s.a.noteReply(sent, reply{RPCResponse: raft.RPCResponse{Response: &raft.AppendEntriesResponse{Term: terms[1]}}})
		}
		s.a.explainNoLeader()
		expectReported(t, progress+"no-leader/"+test.key)
	}
}

func TestALeaderThatShutsDownTwiceForOneRemovalAwaitsASuccessor(t *testing.T) {
	s, removal := newScene(false), changeTo(3, 2, configuration([]int{1, 2}))
	expect := func(staysDown bool, when string) {
		if s.a.staysDown() != staysDown {
			t.Errorf("staysDown is %v %s", !staysDown, when)
		}
	}
	s.a.isFaultFree = true
	s.a.noteRemoval()
	s.a.noteRemoval()
	expect(false, "for a voter")
	s.a.creates(removal)
	s.b.copies(removal)
	s.a.commit(positionOf(removal))
	s.a.noteRemoval()
	expect(false, "after the first shutdown")
	s.a.noteRemoval()
	expect(true, "after the second shutdown")
	s.a.isFaultFree = false
	expect(false, "during the faults")
	s.a.isFaultFree = true
	s.b.creates(command(4, 3))
	s.b.commit(position{4, 3})
	expect(false, "after a successor's commit")
}
