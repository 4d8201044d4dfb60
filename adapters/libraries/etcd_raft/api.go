// This file wraps the protobuf types of etcd's Raft library up to 3.6, where messages and their
// scalar fields are values. The adapter, through which the checker raft-ref drives that library, uses
// these aliases and helpers so that its other files compile with every version. For 3.7, the build
// replaces this file with api/3.7/api.go.

package main

import pb "go.etcd.io/raft/v3/raftpb"

type (
	pbMessage   = pb.Message
	pbEntry     = pb.Entry
	pbSnapshot  = pb.Snapshot
	pbHardState = pb.HardState
	pbConfState = pb.ConfState
)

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
