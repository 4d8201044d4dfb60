// The API since 3.7, where protobuf messages and their scalar fields are pointers.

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

// get reads a scalar field.
func get[T any](field *T) (value T) {
	if field != nil {
		value = *field
	}
	return value
}

// set makes a scalar field.
func set[T any](value T) *T { return &value }

// pass returns a protobuf message in the form that the library takes.
func pass[T any](message *T) *T { return message }

// pointer is the inverse of pass.
func pointer[T any](message *T) *T { return message }

func marshal(m pbMessage) ([]byte, error) { return proto.Marshal(m) }

func unmarshal(data []byte, into proto.Message) error { return proto.Unmarshal(data, into) }

func changedServer(change *pb.ConfChangeSingle) uint64 { return change.GetNodeId() }

func changeV1(kind pb.ConfChangeType, id uint64) pb.ConfChangeI {
	return &pb.ConfChange{Type: &kind, NodeId: &id}
}
