// This file gives a separate node of etcd's Raft library the data of a later version, as a rolling
// upgrade or a downgrade does. promises.go reports a broken promise to raft-ref.

package main

import (
	pb "go.etcd.io/raft/v3/raftpb"
	"raftref/kit"
)

var unknownFields = declare(Promise{Name: "unknown-fields", Harm: "progress", Source: "raftpb/confstate.go, ConfState.Equivalent",
	Text: "A node accepts stored and received data with a protobuf field that it does not know."})

// laterField is the encoding of field 1000 with the value 1.
var laterField = []byte{0xc0, 0x3e, 1}

func (s *server) checkUnknownFields() {
	accepts := func(what string, use func(separateNode)) {
		n := newSeparate(separateConfig(1, 1, 2))
		s.require(unknownFields, !panics(func() { use(n); n.drain() }), "the node panics on %s", what)
	}
	m, entry, change, conf := &pb.Message{}, &pb.Entry{}, &pb.ConfChange{}, &pb.ConfState{}
	for _, err := range []error{unmarshal(laterField, m), unmarshal(laterField, entry), unmarshal(laterField, change), unmarshal(laterField, conf)} {
		kit.Check(err)
	}
	one, two := set[uint64](1), set[uint64](2)
	accepts("an append", func(n separateNode) {
		entry.Index, entry.Term = two, one
		m.Type, m.From, m.Term, m.Index, m.LogTerm, m.Entries = set(pb.MsgApp), two, one, one, one, []pbEntry{pass(entry)}
		kit.Check(n.Step(pass(m)))
	})
	accepts("a change", func(n separateNode) { n.ApplyConfChange(change) })
	accepts("a stored ConfState", func(separateNode) {
		config, disk := separateConfig(1), initialImage(nil, Position{Index: 1, Term: 1})
		conf.Voters, disk.snapshot.conf = []uint64{1, 2}, conf
		config.Storage = disk.load()
		newSeparate(config)
	})
}
