// The members change one at a time, and a server goes by the latest configuration in its log.

package main

import (
	"context"
	"errors"
	"slices"
)

// configure sets the members and the peers by the log.
func (n *Node) configure() {
	members, index := n.snapshot.Machine.Members, n.base
	for i, entry := range n.log {
		if entry.Command.Members != nil {
			members, index = entry.Command.Members, n.base+i
		}
	}
	if members == nil || is("snapshot-without-members") && index == n.base {
		members = n.firstMembers
	}
	if is("keeps-configuration") && index < n.configuredAt {
		return
	}
	n.members, n.configuredAt, n.peers = members, index, nil
	for _, id := range members {
		if id != n.id {
			n.peers = append(n.peers, n.servers[id-1])
		}
	}
}

// Change adds or removes a server other than the leader.
func (n *Node) Change(ctx context.Context, id int, adds bool) error {
	n.mu.Lock()
	isPending := n.configuredAt > n.commitIndex && !is("overlaps-changes")
	isNewLeader := n.at(n.commitIndex).Term != n.term && !is("changes-before-commit")
	if id == n.id || isPending || isNewLeader {
		n.mu.Unlock()
		return errors.New("this server cannot make the change now")
	}
	members := slices.DeleteFunc(slices.Clone(n.members), func(member int) bool { return member == id })
	if adds {
		members = append(members, id)
	}
	_, err := n.executeAndUnlock(ctx, Operation{Members: members})
	return err
}
