// This file checks that a leader of hashicorp/raft serves each kind of call, once the faults of a
// simulated cluster (main.go) have ended: writes, reads, snapshots and transfers.
//
// Any single call may fail, so each is repeated until it succeeds. The cluster's await polls for
// that, and calls its second function to report the stall if there is no progress. A life is one
// server from a start to its next crash.

package main

import (
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// leadInTurn hands the leadership to each voter, and awaits a write there.
func (c *cluster) leadInTurn() bool {
	if c.template.ProtocolVersion < 3 { // it has no transfers
		return c.writeAtLeader()
	}
	// The present leader comes first, so that the first write needs no transfer.
	var order []int
	locked(func() {
		for _, node := range c.leaders() {
			order = append(append([]int{node.server}, order...), votersOf(node.members())...)
		}
	})
	for _, server := range order {
		if !c.succeedAt(func(*life) int { return server }, "write", (*life).put) {
			return false
		}
	}
	return true
}

// succeedAt awaits a successful call at the server that choose names, given the present leader. It
// first transfers the leadership there if necessary, and retries after errors.
func (c *cluster) succeedAt(choose func(leader *life) int, name string, call func(*life) error) bool {
	var leader *life
	var done <-chan error
	// isCall says that done belongs to the call itself, and not to a transfer before it.
	var isCall bool
	var next time.Time
	key, problem := "no-answer", "no answer"
	return c.await(func() bool {
		select {
		case err := <-done:
			if err == nil && isCall {
				return true
			}
			done = nil
			key = "no-error"
			problem = "no error"
			if err != nil {
				key = err.Error()
				problem = err.Error()
				next = time.Now().Add(unit)
			}
		default:
		}
		if found := c.soleLeader(); found != nil && (done == nil || leader.isDown) && time.Now().After(next) {
			leader, isCall = found, choose(found) == found.server
			if isCall {
				done = leader.begin(func() error { return call(found) })
			} else {
				done = leader.transferTo(choose(leader))
			}
		}
		return false
	}, func() {
		// The problem becomes a part of the format, so its percent signs are escaped.
		named := strings.ReplaceAll(problem, "%", "%%")
		switch {
		case leader == nil:
			c.explainNoLeader()
		case problem == raft.ErrLeadershipTransferInProgress.Error():
			leader.reportSymptom(progress, "stuck-transfer", "stuck transfer", "leads, but answers every call with: leadership transfer in progress")
		case isCall && name != "write":
			leader.report(progress, "call-fails/"+name, "leads term %d, but no "+name+" succeeds: "+named, leader.raft.CurrentTerm())
		case isCall:
			leader.report(progress, "write-fails/"+key, "leads term %d, but takes no write: "+named, leader.raft.CurrentTerm())
		default:
			leader.report(progress, "transfer-fails/"+key, "cannot transfer its leadership to server %d: "+named, choose(leader))
		}
	})
}

// succeedAtLeader awaits a success of the named call at any leader.
func (c *cluster) succeedAtLeader(name string, call func(*life) error) bool {
	return c.succeedAt(func(leader *life) int { return leader.server }, name, call)
}

func (c *cluster) writeAtLeader() bool { return c.succeedAtLeader("write", (*life).put) }

func (c *cluster) verifyLeader() bool {
	return c.succeedAtLeader("VerifyLeader", func(node *life) error {
		_, err := ask(node, "VerifyLeader", 0, node.raft.VerifyLeader)
		return err
	})
}

// serveOtherCalls awaits reads, a snapshot, and a transfer whose target the library chooses. It must
// follow a write, without which there may be nothing to take a snapshot of.
func (c *cluster) serveOtherCalls() bool {
	return c.verifyLeader() && c.succeedAtLeader("Barrier", (*life).barrier) &&
		(!c.hasSnapshots || c.succeedAtLeader("Snapshot", (*life).takeSnapshot)) &&
		(!c.hasTransfers || c.succeedAtLeader("LeadershipTransfer", (*life).transferToAny))
}

// transferToAny makes a transfer, if the leader's protocol version and members allow one.
func (node *life) transferToAny() error {
	if node.template.ProtocolVersion < 3 || len(votersOf(node.members())) < 2 {
		return nil
	}
	var done <-chan error
	locked(func() { done = node.transferTo(nobody) })
	return <-done
}
