// This file plays the operator of a simulated cluster of hashicorp/raft (main.go). It asks for
// leadership transfers, membership changes, snapshots, reloads and shutdowns at random, makes
// invalid requests, and checks the answers.
//
// A life is one server from a start to its next crash. Its begin runs a call in the background, and
// ask awaits the future. report tells the checker raft-ref of a violated rule of Raft, and breaks
// of a broken promise of the library's documentation. mu is the simulation's global lock.

package main

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// operatorRates holds the probability of each request per call of operate, for one phase of a run.
type operatorRates struct {
	transfer, change, snapshot float64
	// favourite is the target of most transfers, since an operator who wants a certain leader tries
	// again.
	favourite int
}

func (c *cluster) drawOperatorRates() operatorRates {
	rates := operatorRates{favourite: random.Intn(len(c.lives))}
	if c.hasTransfers {
		rates.transfer = pick(0, 0.03, 0.3)
		if chance(0.3) && c.canSpare() { // the operator does not know of the fault
			c.isolate(rates.favourite)
		}
	}
	if c.hasChanges {
		rates.change = pick(0, 0.1, 0.4)
	}
	if c.hasSnapshots {
		rates.snapshot = pick(0, 0.05)
	}
	return rates
}

// operate may ask for transfers, changes and snapshots. The caller holds mu.
func (c *cluster) operate(rates operatorRates) {
	for _, node := range c.leaders() {
		if chance(rates.transfer) {
			if chance(0.8) && slices.Contains(votersOf(node.members()), rates.favourite) {
				node.transferTo(rates.favourite)
			} else {
				node.transferTo(nobody)
			}
			if chance(0.05) { // it is deposed by other means meanwhile
				c.isolate(node.server)
			}
		}
		if c.hasFloods && chance(0.02) {
			node.flood()
		}
		if chance(rates.change) {
			if chance(0.5) { // a read races with the change
				node.begin(node.getAsLeader)
			}
			node.changeMembers(random.Intn(len(c.lives)))
		}
	}
	switch node := c.lives[random.Intn(len(c.lives))]; {
	case !c.isUp(node.server):
	case chance(rates.snapshot):
		node.begin(node.takeSnapshot)
	case c.hasReloads && chance(0.05):
		node.reload()
	case c.hasShutdowns && chance(0.01):
		go node.shutDown(c.units(0, 2))
	case chance(0.02):
		node.callAll()
	}
}

// callAll makes calls of many kinds at once, whatever the server's role. The caller holds mu.
func (node *life) callAll() {
	node.serve(int(pick(0, 1, 3)))
	for node.hasTransfers && chance(0.5) {
		// The target is any server, or nobody (-1), for which the library chooses.
		node.transferTo(random.Intn(len(node.lives)+1) - 1)
	}
	for node.hasChanges && chance(0.4) {
		node.changeMembers(random.Intn(len(node.lives)))
	}
	for node.hasSnapshots && chance(0.5) {
		node.begin(node.takeSnapshot)
	}
	if node.hasFloods && chance(0.2) {
		node.flood()
	}
	if chance(0.5) {
		node.askInvalid()
	}
	if node.scenario != undirected && chance(0.5) {
		node.askOdd()
	}
}

// askOdd proposes a command that is empty, or comes with fields that ApplyLog must ignore. Its timeout
// is negative, which stands for none.
func (node *life) askOdd() {
	log := raft.Log{}
	if chance(0.5) {
		log = raft.Log{Index: 1, Term: 99, Type: raft.LogBarrier, Data: []byte("z=")}
	}
	node.begin(func() error {
		future, err := ask(node, "Apply", 0, func() raft.ApplyFuture { return node.raft.ApplyLog(log, -unit) })
		locked(func() {
			if err == nil && !node.isDown {
				node.checkWritten(string(log.Data), future.Index(), future.Response())
			}
		})
		return err
	})
}

// askInvalid makes a request that must fail in any state.
func (node *life) askInvalid() {
	r, id, address := node.raft, idOf(node.server), addressOf(node.server)
	bootstrap := func(server int) func() raft.Future {
		return func() raft.Future {
			return r.BootstrapCluster(raft.Configuration{Servers: []raft.Server{{ID: idOf(server), Address: addressOf(server)}}})
		}
	}
	switch kind := random.Intn(7); {
	case kind == 0 && node.term > 0:
		node.expectError("BootstrapCluster", "stores that have state", bootstrap(node.server))
	case kind == 1:
		node.expectError("BootstrapCluster", "a configuration in which it has no vote", bootstrap((node.server+1)%len(node.lives)))
	case kind == 2:
		node.expectError("AddVoter", "an empty address", func() raft.Future { return r.AddVoter(id, "", 0, unit) })
	case kind == 3:
		node.expectError("AddNonvoter", "an empty ID", func() raft.Future { return r.AddNonvoter("", "other", 0, unit) })
	case kind == 4 && node.config.ProtocolVersion > 2:
		node.expectError("AddPeer", "protocol version 3", func() raft.Future { return r.AddPeer(address) })
		node.expectError("RemovePeer", "protocol version 3", func() raft.Future { return r.RemovePeer(address) })
	default:
		node.expectError("Restore", "an unknown snapshot version", func() raft.Future {
			return result{r.Restore(&raft.SnapshotMeta{Version: raft.SnapshotVersionMax + 1}, strings.NewReader(""), unit)}
		})
	}
}

// expectError makes a call that must fail because of the flaw.
func (node *life) expectError(name, flaw string, method func() raft.Future) {
	node.begin(func() error {
		_, err := ask(node, name, 0, method)
		if err == nil {
			locked(func() { node.breaks(invalidRequests, name, "accepts "+name+" with %v", flaw) })
		}
		return err
	})
}

// takeSnapshot calls Snapshot, and reads the result.
func (node *life) takeSnapshot() error {
	var applied uint64
	locked(func() { applied = node.machine.Index })
	future, err := ask(node, "Snapshot", 0, node.raft.Snapshot)
	_, data, openErr := future.Open()
	var inside state
	if openErr == nil {
		openErr = json.NewDecoder(data).Decode(&inside)
		_ = data.Close()
	}
	if err == nil && openErr != errDisk && openErr != errNoSnapshot && (openErr != nil || inside.Index < applied) {
		locked(func() {
			node.breaks(snapshotResult, "", "opens a snapshot up to the command at index %d, with error %v; it had applied index %d", inside.Index, openErr, applied)
		})
	}
	return err
}

// transferTo begins a leadership transfer, and returns the channel of its result. For nobody, the
// library chooses the target.
func (node *life) transferTo(server int) <-chan error {
	noteCondition("transfer")
	node.namedTargets = append(node.namedTargets, server)
	began := time.Now()
	return node.begin(func() error {
		_, err := ask(node, "LeadershipTransfer", 0, func() raft.Future {
			if server == nobody {
				return node.raft.LeadershipTransfer()
			}
			return node.raft.LeadershipTransferToServer(idOf(server), addressOf(server))
		})
		locked(func() {
			switch {
			case err == nil && node.roleSince.Before(began) && !node.isStopping:
				node.breaks(transferResult, "", "completes a transfer, but is still %v", node.role)
			case err == nil || err == raft.ErrLeadershipTransferInProgress || err == raft.ErrEnqueueTimeout:
			case strings.HasPrefix(err.Error(), "cannot find"):
				node.strayTransferAt = time.Now()
			default:
				node.handsOverUntil = time.Time{}
			}
		})
		return err
	})
}

// A memberStatus says whether a server is a voter, a non-voter or absent in a configuration.
type memberStatus string

const absent, learner, voter memberStatus = "no member", "a non-voter", "a voter"

func statusOf(server int, members raft.Configuration) memberStatus {
	switch {
	case slices.Contains(votersOf(members), server):
		return voter
	case slices.Contains(learnersOf(members), server):
		return learner
	}
	return absent
}

// A change is a call of the membership API. outcome maps the server's status before the call to the
// expected status after it.
type change struct {
	name    string
	call    func() raft.IndexFuture
	outcome map[memberStatus]memberStatus
}

// versionsOf has the first and last protocol version that has each call of the membership API.
var versionsOf = map[string][2]raft.ProtocolVersion{
	"AddPeer": {0, 2}, "RemovePeer": {0, 2}, "AddVoter": {2, 3}, "RemoveServer": {2, 3}, "AddNonvoter": {3, 3}, "DemoteVoter": {3, 3},
}

// changeMembers asks this server to add, demote or remove a server.
func (node *life) changeMembers(server int) {
	r, id, address := node.raft, idOf(server), addressOf(server)
	var after uint64 // unless it is zero, the change requires the configuration of this index
	if chance(0.2) {
		_, after = node.disk.members()
		// Now and then the index is wrong, and the change must be refused.
		after -= uint64(pick(0, 0, 1))
	}
	if idPrefix == "" && chance(0.3) { // the network takes any name of a host
		address += ".example"
	}
	timeout := time.Duration(pick(0, 1, 1, 1)) * unit
	add := change{"AddVoter", func() raft.IndexFuture { return r.AddVoter(id, address, after, timeout) },
		map[memberStatus]memberStatus{absent: voter, learner: voter, voter: voter}}
	changes := []change{
		add,
		{"AddNonvoter", func() raft.IndexFuture { return r.AddNonvoter(id, address, after, timeout) },
			map[memberStatus]memberStatus{absent: learner, learner: learner, voter: voter}},
		{"DemoteVoter", func() raft.IndexFuture { return r.DemoteVoter(id, after, timeout) },
			map[memberStatus]memberStatus{absent: absent, learner: learner, voter: learner}},
		{"RemoveServer", func() raft.IndexFuture { return r.RemoveServer(id, after, timeout) },
			map[memberStatus]memberStatus{absent: absent, learner: absent, voter: absent}},
	}
	chosen := changes[random.Intn(len(changes))]
	if statusOf(server, node.members()) != voter && chance(0.5) { // or the cluster would shrink
		chosen = add
	}
	if node.config.ProtocolVersion < 3 && chance(0.7) {
		after, timeout = 0, 0
		chosen = []change{
			{"AddPeer", func() raft.IndexFuture { return r.AddPeer(address).(raft.IndexFuture) }, add.outcome},
			{"RemovePeer", func() raft.IndexFuture { return r.RemovePeer(address).(raft.IndexFuture) }, changes[len(changes)-1].outcome},
		}[random.Intn(2)]
	}
	members, index := node.disk.members()
	began := time.Now()
	failures := node.failures
	version := node.config.ProtocolVersion
	versions := versionsOf[chosen.name]
	isSupported := versions[0] <= version && version <= versions[1]
	leavesVoter := chosen.outcome[voter] == voter || !slices.Equal(votersOf(members), []int{server})
	isValid := isSupported && leavesVoter && (after == 0 || after == index)
	node.begin(func() error {
		term := r.CurrentTerm()
		future, err := ask(node, chosen.name, timeout, chosen.call)
		locked(func() {
			_, latest := node.disk.members()
			hasLed := node.role == raft.Leader && node.roleSince.Before(began) && !node.isStopping
			switch {
			case node.isDown || r.CurrentTerm() != term:
			case err == nil && !isSupported:
				node.breaks(invalidRequests, chosen.name, "accepts "+chosen.name+" with protocol version %d", version)
			case err == nil:
				node.checkChange(chosen, server, address, after, position{future.Index(), term})
			case err == raft.ErrEnqueueTimeout || err == raft.ErrLeadershipTransferInProgress:
			// A valid change may fail only if the leader, the configuration or its stores were
			// disturbed.
			case isValid && hasLed && latest == index && node.failures == failures:
				node.breaks(validChanges, chosen.name, "leads, but answers "+chosen.name+" of server %d with %q", server, err)
			}
		})
		return err
	})
}

// checkChange checks a change that has succeeded. It must be committed at pos, follow the
// configuration at the index after (if that is not 0), and have exactly the expected effect.
func (node *life) checkChange(made change, server int, address raft.ServerAddress, after uint64, pos position) {
	added := node.created[pos]
	if added == nil || added.membersIndex != pos.index || node.commitIndex < pos.index {
		node.report("ClientAnswers", "change-not-committed/"+made.name, "answers "+made.name+" with index %d, where it has committed no change", pos.index)
		return
	}
	if found := added.previous.membersIndex; after != 0 && after != found {
		node.report("ClientAnswers", "previous-index-ignored", "changes the configuration of index %d, but was asked to change that of index %d", found, after)
	}
	for _, member := range added.members.Servers {
		if made.outcome[absent] != absent && member.ID == idOf(server) && member.Address != address {
			node.breaks(updatesAddress, "configuration", "completes "+made.name+" at %q, after which the address is %q", address, member.Address)
		}
	}
	for member := range node.lives {
		expected := statusOf(member, added.previous.members)
		if member == server {
			expected = made.outcome[expected]
		}
		if found := statusOf(member, added.members); found != expected {
			node.report("ClientAnswers", "change-without-effect/"+made.name, "completes "+made.name+" of server %d, after which server %d is %v", server, member, found)
		}
	}
}
