// This file tests that etcd's Raft library tolerates the data of a later version, as it meets in a
// rolling upgrade or a downgrade: protobuf messages with an unknown field.
//
// The checker raft-ref runs each case as an event, on a separate node outside its cluster, and
// reports a panic as a crash.

package main

import (
	pb "go.etcd.io/raft/v3/raftpb"
	"raftref/kit"
)

// laterField is the encoding of field 1000 with the value 1.
var laterField = []byte{0xc0, 0x3e, 1}

// laterData has a use of each kind of data with that field. An event makes only one, so that a panic
// on one kind neither hides the others nor ends many runs.
var laterData = [...]func(separateNode){
	func(n separateNode) {
		m := &pb.Message{}
		kit.Check(unmarshal(laterField, m))
		n.receiveEntry(m, &pb.Entry{})
	},
	func(n separateNode) {
		entry := &pb.Entry{}
		kit.Check(unmarshal(laterField, entry))
		n.receiveEntry(&pb.Message{}, entry)
	},
	func(n separateNode) {
		change := &pb.ConfChange{}
		kit.Check(unmarshal(laterField, change))
		n.ApplyConfChange(change)
	},
	func(separateNode) {
		config := separateConfig(1)
		disk := initialImage(nil, Position{Index: 1, Term: 1})
		conf := &pb.ConfState{}
		kit.Check(unmarshal(laterField, conf))
		conf.Voters = []uint64{1, 2}
		disk.snapshot.conf = conf
		config.Storage = disk.load()
		newSeparate(config)
	},
	func(n separateNode) {
		single := &pb.ConfChangeSingle{}
		kit.Check(unmarshal(laterField, single))
		change := &pb.ConfChangeV2{}
		change.Changes = append(change.Changes, pass(single))
		n.ApplyConfChange(change)
	},
}

// receiveEntry fills in an append of server 2, and delivers it.
func (n separateNode) receiveEntry(m *pb.Message, entry *pb.Entry) {
	one, two := set[uint64](1), set[uint64](2)
	entry.Index, entry.Term = two, one
	m.Type, m.From, m.Term, m.Index, m.LogTerm, m.Entries = set(pb.MsgApp), two, one, one, one, []pbEntry{pass(entry)}
	kit.Check(n.Step(pass(m)))
}

func useLaterData(_ *server, e Event) {
	n := newSeparate(separateConfig(1, 1, 2))
	laterData[e.Argument](n)
	n.drain()
}
