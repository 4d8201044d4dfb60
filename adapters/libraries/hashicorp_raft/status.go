// This file checks what a server of hashicorp/raft tells its application, in a simulated cluster
// (main.go): LeaderCh and NotifyCh, observers, the leader that it names, and Stats.
//
// They are compared with the server's real role and disk while it is idle, since they may lag at
// other times. A life is one server from a start to its next crash. breaks reports a broken promise
// of the library's documentation to the checker raft-ref.

package main

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// notices holds what a life has told its application.
type notices struct {
	onLeaderCh, onNotifyCh bool // the last value on each
	observedRole           raft.RaftState
	observedLeader         raft.LeaderObservation
	observedPeers          map[raft.ServerID]bool
	// observed and expected count the other observations, by the names of their types.
	observed, expected map[string]int
	contactTerm        uint64 // the term of its last contact with a leader
	// reportedMembers and storedMembers are those of the last step that has recorded the former.
	reportedMembers, storedMembers *raft.Configuration

	// A second observer takes only changes of the role, through a channel.
	roleObserver *raft.Observer
	roleChannel  chan raft.Observation
	roleChanges  uint64
	isBlocking   bool
}

// listen returns the NotifyCh of the life, and reads it. An unbuffered one may block the library.
func (node *life) listen() chan<- bool {
	if node.notifyCh == "none" {
		return nil
	}
	notify := make(chan bool, map[string]int{"buffered": 10}[node.notifyCh])
	go func() {
		for leads := range notify {
			node.enter("NotifyCh", 0, func() {
				if leads == node.onNotifyCh && !node.isStopping {
					node.breaks(notifyChannel, "repeated", "sends %v on NotifyCh without a change", leads)
				}
				node.onNotifyCh = leads
			})
		}
	}()
	return notify
}

// registerObservers registers the observers of the life. The first is only a filter, which the
// library calls at the very moment of a change.
func (node *life) registerObservers() {
	node.raft.RegisterObserver(raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		locked(func() { node.noteObservation(o.Data) })
		return true
	}))
	node.roleChannel = make(chan raft.Observation, 1)
	node.isBlocking = chance(0.5)
	if node.isBlocking {
		node.roleChannel = make(chan raft.Observation, 256)
	}
	node.roleObserver = raft.NewObserver(node.roleChannel, node.isBlocking, func(o *raft.Observation) bool {
		_, isRole := o.Data.(raft.RaftState)
		return isRole
	})
	node.raft.RegisterObserver(node.roleObserver)
	removed := raft.NewObserver(nil, false, func(*raft.Observation) bool {
		locked(func() { node.breaks(observerChannel, "deregistered", "calls an observer that is deregistered") })
		return false
	})
	node.raft.RegisterObserver(removed)
	node.raft.DeregisterObserver(removed)
}

func (node *life) noteObservation(data any) {
	node.observe()
	switch data := data.(type) {
	case raft.RaftState:
		node.observedRole = data
		node.roleChanges++
	case raft.LeaderObservation:
		node.observedLeader = data
	case raft.PeerObservation:
		node.observedPeers[data.Peer.ID] = !data.Removed
	default:
		node.observed[reflect.TypeOf(data).Name()]++
	}
}

// noteRole checks and notes a change of the role.
func (node *life) noteRole(before raft.RaftState) {
	node.remember("role", "enters the state %v", node.role)
	switch {
	case before == raft.Shutdown:
		node.breaksAlways(shutdownIsFinal, "", "enters the state %v after Shutdown", node.role)
	case node.role == raft.Shutdown:
		if !node.isAskedToStop && (!node.config.ShutdownOnRemove || node.isVoter()) {
			node.breaks(shutdownOnRemove, "unasked", "shuts down by itself")
		}
	case node.role == raft.Candidate && node.timeoutNow == "":
		node.checkTimedOut()
		node.checkMayStand()
	case node.role == raft.Leader:
		clear(node.observedPeers)
		node.ledAt = time.Now()
	case before == raft.Leader && node.config.ShutdownOnRemove && !node.hasFastPath:
		if members, index := node.disk.members(); statusOf(node.server, members) == absent && index <= node.commitIndex {
			node.breaks(shutdownOnRemove, "missing", "keeps running after it has committed its removal")
		}
	}
	if before == raft.Leader && node.role == raft.Follower {
		node.checkSteppedDown()
	}
	if node.role != raft.Candidate && (node.handling == nil || node.handling.method != timeoutNow) {
		node.timeoutNow = ""
	}
	if before != raft.Shutdown && node.role != raft.Shutdown {
		node.timerSince = time.Now()
	}
	node.roleSince = time.Now()
	node.isNewInRole = true
	node.handsOverUntil = time.Time{}
}

// checkIdle checks a server all of whose goroutines wait for a message or a timer.
func (node *life) checkIdle() {
	members, index := node.disk.members()
	reported := node.members()
	// Record the members that the server reports, whenever they or the stored ones have changed.
	if node.reportedMembers == nil || !slices.Equal(reported.Servers, node.reportedMembers.Servers) || !slices.Equal(members.Servers, node.storedMembers.Servers) {
		copied := reported.Clone()
		node.reportedMembers = &copied
		node.storedMembers = &members
		clear(node.repeated)
		node.recordStep(`"event":"other","members":`+asMembers(reported), node.shown)
	}
	node.checkRemoved(members, index)
	node.checkTimers(reported)
	node.checkHeeded()
	node.checkSnapshotDue()
	node.checkReleased("")
	node.checkNotices(reported)
	node.checkNamedLeader()
	if chance(0.25) { // these take longer
		node.checkStatus(reported)
		node.checkForgotten()
	}
}

// checkNotices checks that the channels and the observers are up to date.
func (node *life) checkNotices(members raft.Configuration) {
	leads := node.role == raft.Leader
	if chance(0.3) { // a slow reader, for which the library must replace the value
		select {
		case node.onLeaderCh = <-node.raft.LeaderCh():
		default:
		}
		if node.onLeaderCh != leads {
			node.breaks(leaderChannel, "", "is %v, but its LeaderCh has last said %v", node.role, node.onLeaderCh)
		}
	}
	if node.config.NotifyCh != nil && node.onNotifyCh != leads {
		node.breaks(notifyChannel, "missing", "is %v, but its NotifyCh has last said %v", node.role, node.onNotifyCh)
	}
	if node.observedRole != node.role {
		node.breaks(observations, "RaftState", "is %v, but its observer has last seen %v", node.role, node.observedRole)
	}
	address, id := node.raft.LeaderWithID()
	if seen := node.observedLeader; seen.LeaderID != id || seen.LeaderAddr != address || seen.Leader != address {
		node.breaks(observations, "LeaderObservation", "names the leader %q, but its observer has last seen %v", address, seen)
	}
	for peer := range node.lives {
		if status := statusOf(peer, members); leads && peer != node.server && node.observedPeers[idOf(peer)] != (status != absent) {
			node.breaks(observations, "PeerObservation", "has not told its observer that server %d is %v", peer, status)
		}
	}
	for kind, count := range node.expected {
		if node.observed[kind] < count {
			node.breaks(observations, kind, "has given its observer %d of %d "+kind, node.observed[kind], count)
		}
	}
	sent := node.roleObserver.GetNumObserved()
	dropped := node.roleObserver.GetNumDropped()
	if sent+dropped != node.roleChanges || node.isBlocking && dropped > 0 {
		node.breaks(observerChannel, "count", "has sent %d and dropped %d of %d observations", sent, dropped, node.roleChanges)
	}
	for len(node.roleChannel) > 0 {
		<-node.roleChannel
	}
}

// checkNamedLeader checks LeaderWithID and Leader.
func (node *life) checkNamedLeader() {
	address, id := node.raft.LeaderWithID()
	leader, isKnown := node.leaderOf[node.term]
	// It must name its leader only if it has recently heard from it in this term and role.
	isFresh := node.contactTerm == node.term && node.contactAt.After(node.roleSince) && time.Since(node.contactAt) < node.lowest.HeartbeatTimeout
	if node.role == raft.Leader {
		leader = node.server
		isKnown = true
		isFresh = true
	}
	switch {
	case address == "" && id == "":
		if isFresh && node.role != raft.Candidate {
			node.breaks(namesLeader, "nobody", "names no leader, although it knows that server %d leads term %d", leader, node.term)
		}
	case !isKnown || address != addressOf(leader) || node.raft.Leader() != address || id != idOf(leader) && !node.lives[leader].hasOldHeaders():
		node.breaks(namesLeader, "other", "names the leader %q at %q in term %d, which it does not know that server to lead", id, address, node.term)
	}
}

// checkStatus compares Stats and the calls like it with the disk.
func (node *life) checkStatus(members raft.Configuration) {
	d, r, stats := node.disk, node.raft, node.raft.Stats()
	check := func(name, found string, expected uint64) {
		if found != strconv.FormatUint(expected, 10) {
			node.breaks(reportsStatus, name, "reports "+name+" %v instead of %d", found, expected)
		}
	}
	stat := func(name string, expected uint64) { check(name, stats[name], expected) }
	check("LastIndex", fmt.Sprint(r.LastIndex()), d.end().index)
	check("CurrentTerm", fmt.Sprint(node.term), d.numbers[termKey])
	stat("term", node.term)
	stat("commit_index", node.commitIndex)
	stat("applied_index", r.AppliedIndex())
	stat("fsm_pending", 0)
	stat("last_snapshot_index", d.base().index)
	stat("last_snapshot_term", d.base().term)
	if d.last > d.base().index {
		stat("last_log_index", d.last)
		stat("last_log_term", d.termAt(d.last))
	}
	if !node.isRewritten {
		check("AppliedIndex", fmt.Sprint(r.AppliedIndex()), max(node.commitIndex, d.base().index))
	}
	if voters := votersOf(members); slices.Contains(voters, node.server) {
		stat("num_peers", uint64(len(voters)-1))
	} else {
		stat("num_peers", 0)
	}
	if node.role == raft.Leader {
		stat("last_contact", 0)
	} else if contact := latest(node.contactAt, node.ledAt); r.LastContact().Before(contact) {
		node.breaks(reportsStatus, "LastContact", "reports a LastContact before the time at which it last had a leader")
	}
	if stats["state"] != node.role.String() {
		node.breaks(reportsStatus, "state", "reports the state %v instead of %v", stats["state"], node.role)
	}
}

// checkForgotten checks that a leader without open calls keeps no futures.
func (node *life) checkForgotten() {
	if node.role == raft.Leader && len(node.calls) == 0 {
		if count := keptFutures(reflect.ValueOf(node.raft), 6); count > 0 {
			node.breaks(forgetsFutures, "", "keeps %d futures that have ended", count)
		}
	}
}

// keptFutures counts the futures in the sets that can be reached from value in depth steps.
func keptFutures(value reflect.Value, depth int) (count int) {
	switch kind := value.Kind(); {
	case depth < 0:
	case kind == reflect.Pointer:
		return keptFutures(value.Elem(), depth-1)
	case kind == reflect.Struct && value.Type().PkgPath() == libraryPath:
		for i := range value.NumField() {
			count += keptFutures(value.Field(i), depth-1)
		}
	case kind == reflect.Map && strings.HasSuffix(value.Type().Key().String(), "Future"):
		return value.Len()
	case kind == reflect.Map:
		for _, element := range value.Seq2() {
			count += keptFutures(element, depth-1)
		}
	}
	return count
}
