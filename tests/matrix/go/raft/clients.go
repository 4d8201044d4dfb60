package raft

import (
	"context"
	"errors"
)

var (
	errNotLeader = errors.New("this server is not the leader")
	errUnknown   = errors.New("the outcome is unknown")
)

// await waits until a condition holds, and reports whether it did before the context has ended.
func (n *Node) await(ctx context.Context, holds func() bool) bool {
	defer context.AfterFunc(ctx, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.changed.Broadcast()
	})()
	for !holds() && ctx.Err() == nil {
		n.changed.Wait()
	}
	return holds()
}

// Write returns nil once its entry is applied, even if the server no longer leads by then.
func (n *Node) Write(ctx context.Context, key, value string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.role != "leader" {
		return errNotLeader
	}
	term, index := n.term, n.appendOwn(Entry{Key: key, Value: value})
	if !n.await(ctx, func() bool { return n.applied >= index }) || index > n.last() || n.log[index].Term != term {
		return errUnknown
	}
	return nil
}

// Read is linearizable by a read index (§8 of the paper).
func (n *Node) Read(ctx context.Context, key string) (string, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.role == "follower" && n.Bug == "reads-at-follower" {
		return n.values[key], nil
	}
	term := n.term
	isDeposed := func() bool { return n.role != "leader" || n.term != term }
	awaitAsLeader := func(holds func() bool) bool {
		return n.await(ctx, func() bool { return isDeposed() || holds() }) && !isDeposed()
	}
	if n.Bug != "reads-before-commit" {
		if !isDeposed() && n.last() < n.termStart { // without a no-op, the first read needs one
			n.appendOwn(Entry{})
		}
		if !awaitAsLeader(func() bool { return n.commit >= n.termStart }) {
			return "", errNotLeader
		}
	}
	if isDeposed() {
		return "", errNotLeader
	}
	if n.Bug != "reads-unconfirmed" {
		n.round++
		round := n.round
		n.broadcast()
		if !awaitAsLeader(func() bool { return n.isConfirmed(round) }) {
			return "", errNotLeader
		}
	}
	return n.values[key], nil
}

func (n *Node) isConfirmed(round int) bool {
	count := 1
	for _, p := range n.peers {
		if p.confirmedRound >= round {
			count++
		}
	}
	return n.isMajority(count)
}
