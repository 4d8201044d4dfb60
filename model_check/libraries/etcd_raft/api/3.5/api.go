// This file wraps the API of etcd's Raft library 3.5, which has no storage threads. The adapter,
// through which the checker raft-ref drives that library, uses these aliases and helpers so that its
// other files compile with every version. The build picks one api.go, and rewrites the imports to
// the module path of 3.5.

package main

import pb "go.etcd.io/raft/v3/raftpb"

type (
	pbMessage   = pb.Message
	pbEntry     = pb.Entry
	pbSnapshot  = pb.Snapshot
	pbHardState = pb.HardState
	pbConfState = pb.ConfState
)

// isBefore36 is whether the library lacks the storage threads and the promises that came with 3.6.
const isBefore36 = true

// No message has these destinations.
const appendThread, applyThread uint64 = 1<<64 - 1, 1<<64 - 2

// get returns the value of a scalar field.
func get[T any](field T) T { return field }

// set returns a value in the form that a scalar field takes.
func set[T any](value T) T { return value }

// pass returns a protobuf message in the form that the library takes.
func pass[T any](message *T) (value T) {
	if message != nil {
		value = *message
	}
	return value
}

// pointer is the inverse of pass.
func pointer[T any](message T) *T { return &message }

func marshal(m pbMessage) ([]byte, error) { return m.Marshal() }

func unmarshal(data []byte, into interface{ Unmarshal([]byte) error }) error {
	return into.Unmarshal(data)
}

func changedServer(change pb.ConfChangeSingle) uint64 { return change.NodeID }

// changeV1 returns a change of one server in the library's older format.
func changeV1(kind pb.ConfChangeType, id uint64, context []byte) pb.ConfChangeI {
	return pb.ConfChange{Type: kind, NodeID: id, Context: context}
}

func entrySize(entry pbEntry) int { return entry.Size() }

func snapshotIn(m pbMessage) pbSnapshot { return m.Snapshot }

func responsesIn(pbMessage) []pbMessage { return nil }

func voteIn(pbMessage) uint64 { return 0 }
