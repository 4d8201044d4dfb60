// A small application on the library's public API. Of the adapter, it uses only api.go, which hides
// the differences between versions.

package main

import (
	"io"
	"log"
	"slices"
	"strings"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

const electionTick = 10

// peer is a node. With AsyncStorageWrites, it has the two threads that the documentation describes.
type peer struct {
	*raft.RawNode
	config                  raft.Config
	disk                    *raft.MemoryStorage
	toAppend, toApply       []pbMessage
	diskStalls, applyStalls bool

	commands  []string
	conf      *pb.ConfState
	readIndex map[string]uint64
}

type network struct {
	peers    []*peer
	inFlight []pbMessage
}

func newNetwork(size uint64, config raft.Config) *network {
	n, conf := &network{}, &pb.ConfState{}
	for id := range size {
		conf.Voters = append(conf.Voters, id+1)
	}
	config.ElectionTick, config.HeartbeatTick = electionTick, 1
	config.MaxSizePerMsg, config.MaxInflightMsgs = 1<<20, 256
	config.Logger = &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)}
	for _, id := range conf.Voters {
		p, one := &peer{config: config, disk: raft.NewMemoryStorage()}, set(uint64(1))
		first := &pb.SnapshotMetadata{Index: one, Term: one, ConfState: pass(conf)}
		ok(p.disk.ApplySnapshot(pass(&pb.Snapshot{Metadata: pass(first)})))
		ok(p.disk.SetHardState(pass(&pb.HardState{Term: one, Commit: one})))
		p.config.ID, p.config.Storage = id, p.disk
		p.restart()
		n.peers = append(n.peers, p)
	}
	return n
}

// run lets these peers work and exchange messages until they are idle. Other messages stay in flight.
func (n *network) run(peers ...*peer) { n.runExcept(func(pbMessage) bool { return false }, peers) }

// runUntil is run, but holds back the matching messages, and takes the first. There must be one.
func (n *network) runUntil(matches func(pbMessage) bool, peers ...*peer) pbMessage {
	n.runExcept(matches, peers)
	return n.take(matches)
}

func (n *network) runExcept(isHeld func(pbMessage) bool, peers []*peer) {
	isAmong := func(m pbMessage) bool {
		return !isHeld(m) && slices.Contains(peers, n.peers[get(m.From)-1]) && slices.Contains(peers, n.peers[get(m.To)-1])
	}
	for {
		for _, p := range peers {
			for n.work(p) {
			}
		}
		if !slices.ContainsFunc(n.inFlight, isAmong) {
			return
		}
		m := n.take(isAmong)
		if err := n.peers[get(m.To)-1].Step(m); err != raft.ErrStepPeerNotFound {
			ok(err)
		}
	}
}

// take removes the oldest matching message from the network.
func (n *network) take(matches func(pbMessage) bool) pbMessage {
	i := slices.IndexFunc(n.inFlight, matches)
	m := n.inFlight[i]
	n.inFlight = slices.Delete(n.inFlight, i, i+1)
	return m
}

// work takes one step of a peer, if there is any.
func (n *network) work(p *peer) bool {
	switch {
	case p.HasReady():
		ready := p.Ready()
		for _, read := range ready.ReadStates {
			p.readIndex[string(read.RequestCtx)] = read.Index
		}
		if !p.config.AsyncStorageWrites {
			p.save(ready.HardState, ready.Snapshot, ready.Entries)
			p.applyEntries(ready.CommittedEntries)
			p.Advance(ready)
		}
		n.route(p, ready.Messages)
	case len(p.toApply) > 0 && !p.applyStalls:
		n.route(p, p.apply())
	case len(p.toAppend) > 0 && !p.diskStalls:
		n.route(p, p.write())
	default:
		return false
	}
	return true
}

func (n *network) route(p *peer, messages []pbMessage) {
	for _, m := range messages {
		switch get(m.To) {
		case raft.LocalAppendThread:
			p.toAppend = append(p.toAppend, m)
		case raft.LocalApplyThread:
			p.toApply = append(p.toApply, m)
		case p.config.ID:
			ok(p.Step(m))
		default:
			n.inFlight = append(n.inFlight, m)
		}
	}
}

func (p *peer) restart() {
	config := p.config // the library writes its defaults into it
	node, err := raft.NewRawNode(&config)
	ok(err)
	*p = peer{RawNode: node, config: p.config, disk: p.disk, readIndex: map[string]uint64{}}
}

func (p *peer) write() (responses []pbMessage) {
	m := p.toAppend[0]
	p.toAppend = p.toAppend[1:]
	p.save(pass(&pb.HardState{Term: m.Term, Vote: m.Vote, Commit: m.Commit}), pass(m.Snapshot), m.Entries)
	return m.Responses
}

func (p *peer) save(hard pbHardState, snapshot pbSnapshot, entries []pbEntry) {
	if !raft.IsEmptySnap(snapshot) {
		ok(p.disk.ApplySnapshot(snapshot))
		p.commands = strings.Fields(string(snapshot.Data))
	}
	ok(p.disk.Append(entries))
	if !raft.IsEmptyHardState(hard) {
		ok(p.disk.SetHardState(hard))
	}
}

func (p *peer) apply() (responses []pbMessage) {
	m := p.toApply[0]
	p.toApply = p.toApply[1:]
	p.applyEntries(m.Entries)
	return m.Responses
}

func (p *peer) applyEntries(entries []pbEntry) {
	for _, entry := range entries {
		if get(entry.Type) == pb.EntryConfChange {
			change := &pb.ConfChange{}
			ok(unmarshal(entry.Data, change))
			p.conf = p.ApplyConfChange(change)
		} else if get(entry.Type) == pb.EntryConfChangeV2 {
			change := &pb.ConfChangeV2{}
			ok(unmarshal(entry.Data, change))
			p.conf = p.ApplyConfChange(change)
		} else if len(entry.Data) > 0 {
			p.commands = append(p.commands, string(entry.Data))
		}
	}
}

func ok(err error) {
	if err != nil {
		panic(err)
	}
}
