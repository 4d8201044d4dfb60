// This file checks Restore and RecoverCluster, the calls by which an operator of hashicorp/raft
// recovers from a disaster. They come at the end of a run of the simulated cluster (main.go).
//
// Both break the rules of Raft on purpose. So the recording for the checker raft-ref ends before
// them. Afterwards only progress is checked, and the promises of the library's documentation, whose
// breaches go to breaks. A life is one server from a start to its next crash, and unit is the
// heartbeat timeout.

package main

import (
	"maps"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// never is a downtime that outlasts the run.
const never = 24 * time.Hour

// rewriteHistory may restore a backup, or force a new configuration.
func (c *cluster) rewriteHistory() {
	var leader *life
	locked(func() { leader = c.soleLeader() })
	if leader == nil || !c.hasRestore && !c.hasLostQuorum {
		return
	}
	locked(func() { c.isRewritten, isMuted = true, true })
	if c.hasRestore {
		leader.restoreBackup()
	} else {
		leader.forceMembers()
	}
}

// restore calls Restore with a state that has only the key "backup".
func (node *life) restore(meta raft.SnapshotMeta) error {
	data := asJSON(state{Values: map[string]string{"backup": "restored"}})
	meta.Size += int64(len(data))
	_, err := ask(node, "Restore", 0, func() result { return result{node.raft.Restore(&meta, strings.NewReader(data), 0)} })
	return err
}

// restoreBackup restores a snapshot at this leader, while writes are in flight, and perhaps while a
// follower is cut off or the leader shuts down.
func (node *life) restoreBackup() {
	meta := raft.SnapshotMeta{Version: raft.SnapshotVersionMax, Term: 1}
	members := node.members()
	end := node.raft.LastIndex()
	stops := false
	var done <-chan error
	locked(func() {
		noteCondition("restore")
		// The backup's index lies before the end of the log, at it, or beyond it.
		meta.Index = uint64(pick(1, float64(end), float64(end+20)))
		stops = node.hasShutdowns && chance(0.3)
		node.expectError("Restore", "a snapshot that is shorter than its Size", func() raft.Future {
			return result{node.restore(raft.SnapshotMeta{Version: meta.Version, Size: 1})}
		})
	})
	time.Sleep(unit / 10)
	if !node.awaitOpenCalls() {
		return
	}
	locked(func() {
		if voters := votersOf(members); len(voters) > 2 && voters[0] != node.server && chance(0.5) {
			node.isolate(voters[0])
		}
		for range int(pick(0, 3)) {
			node.begin(node.put)
		}
		if stops {
			node.local.shutdown = 0.15
		}
		done = node.begin(func() error {
			time.Sleep(time.Millisecond)
			return node.restore(meta)
		})
	})
	time.Sleep(unit / 4)
	locked(func() { node.local = localFaults{} })
	// If the leader fails during a restore, the servers may differ; the documentation warns of that.
	if !node.awaitShutdowns() || stops || !node.awaitOpenCalls() {
		return
	}
	err := <-done
	locked(func() {
		if base := node.disk.base().index; err == nil && base <= max(end, meta.Index) {
			node.breaks(restoresBackup, "index", "restores a snapshot of index %d at index %d; its log ended at %d", meta.Index, base, end)
		} else if err != nil && err != raft.ErrLeadershipTransferInProgress && node.role == raft.Leader {
			node.report(progress, "restore-fails", "leads, but answers Restore with %q", err)
		}
	})
	if err == nil {
		node.awaitState(restoresBackup, members, map[string]string{"backup": "restored"})
	}
}

// forceMembers stops all servers, and recovers some members of this leader as a new cluster.
func (node *life) forceMembers() {
	var forced raft.Configuration
	var values map[string]string
	locked(func() {
		noteCondition("recovered cluster")
		values = maps.Clone(node.machine.Values)
		for _, member := range node.members().Servers {
			member.Suffrage = raft.Voter
			if forced.Servers == nil || chance(0.5) {
				forced.Servers = append(forced.Servers, member)
			}
		}
		for server, peer := range node.lives {
			if statusOf(server, forced) == absent {
				node.keepAway(server)
				peer.crash(never)
			} else {
				peer.disk.forced = &forced
				peer.crash(0)
			}
		}
	})
	node.awaitState(recoversCluster, forced, values)
}

// recoverStores repeats a call of RecoverCluster while the stores fail, as an operator does, and checks
// what they hold after its success.
func (node *life) recoverStores(forced raft.Configuration, call func() error) {
	var err error
	var failures int
	end := node.disk.end()
	for isRepeated := true; isRepeated; {
		locked(func() { node.isRecovering, failures = true, node.failures })
		err = call()
		locked(func() { node.isRecovering, isRepeated = false, err != nil && node.failures > failures })
	}
	must("RecoverCluster", err)
	locked(func() {
		if found, _ := node.disk.members(); describe(found) != describe(forced) || node.disk.end().index < end.index {
			node.breaks(recoversCluster, "stores", "ends RecoverCluster with %v up to %v, instead of %v up to %v", describe(found), node.disk.end(), describe(forced), end)
		}
		node.checkReleased("RecoverCluster/")
	})
}

// awaitState checks that all members come to have these members and values, and agree on all other
// values, also after a write and a restart.
func (c *cluster) awaitState(promised promise, members raft.Configuration, values map[string]string) {
	compare := func() bool {
		time.Sleep(unit / 2) // for the state machines to take what they were handed
		mu.Lock()
		defer mu.Unlock()
		expected := maps.Clone(c.lives[serverOf(members.Servers[0].ID)].machine.Values)
		maps.Copy(expected, values)
		for _, member := range members.Servers {
			node := c.lives[serverOf(member.ID)]
			if found := describe(node.members()); found != describe(members) {
				node.breaks(promised, "members", "has %v instead of %v", found, describe(members))
			} else if !maps.Equal(node.machine.Values, expected) {
				node.breaks(promised, "state", "has the state %v instead of %v", node.machine.Values, expected)
			}
		}
		// The write that follows may change them, so the second comparison is only among the
		// servers.
		values = nil
		return true
	}
	_ = c.catchUp() && compare() && c.writeAtLeader() && c.restartAll() && compare()
}
