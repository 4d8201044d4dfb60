// This file wraps the protobuf types of etcd's Raft library since 3.7, where messages and their
// scalar fields are pointers. The adapter, through which the checker raft-ref drives that library,
// uses these aliases and helpers so that its other files compile with every version. For 3.7, the
// build puts this file in place of ../../api.go.

package main

import (
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

type (
	pbMessage   = *pb.Message
	pbEntry     = *pb.Entry
	pbSnapshot  = *pb.Snapshot
	pbHardState = *pb.HardState
	pbConfState = *pb.ConfState
)

// get returns the value of a scalar field, or zero if the field is unset.
func get[T any](field *T) (value T) {
	if field != nil {
		value = *field
	}
	return value
}

// set returns a value in the form that a scalar field takes.
func set[T any](value T) *T { return &value }

// pass returns a protobuf message in the form that the library takes.
func pass[T any](message *T) *T { return message }

// pointer is the inverse of pass.
func pointer[T any](message *T) *T { return message }

func marshal(m pbMessage) ([]byte, error) { return proto.Marshal(m) }

func unmarshal(data []byte, into proto.Message) error { return proto.Unmarshal(data, into) }

func changedServer(change *pb.ConfChangeSingle) uint64 { return change.GetNodeId() }

// changeV1 returns a change of one server in the library's older format.
func changeV1(kind pb.ConfChangeType, id uint64, context []byte) pb.ConfChangeI {
	return &pb.ConfChange{Type: &kind, NodeId: &id, Context: context}
}

func entrySize(entry pbEntry) int { return proto.Size(entry) }
