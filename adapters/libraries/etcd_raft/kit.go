// This file gives short names to the types of raft-ref's kit for Go, for the adapter through which
// that checker drives etcd's Raft library. The kit, which the build adds, has the protocol between
// the two: the Event that raft-ref sends to a server, and the Outputs and the State that it gets
// back.

package main

import (
	"raftref/kit"
	"raftref/kit/protocol"
)

type (
	Members = kit.Members
	logView = kit.LogView[pbEntry]

	Adapter       = protocol.Adapter
	AdapterError  = protocol.AdapterError
	Answer        = protocol.Answer
	Applied       = protocol.Applied
	BrokenPromise = protocol.BrokenPromise
	Cluster       = protocol.Cluster
	CustomEvent   = protocol.CustomEvent
	Disk          = protocol.Disk
	Entry         = protocol.Entry
	Event         = protocol.Event
	Fields        = protocol.Fields
	ListedEvent   = protocol.ListedEvent
	Message       = protocol.Message
	OptionalID    = protocol.OptionalID
	Outputs       = protocol.Outputs
	Position      = protocol.Position
	Promise       = protocol.Promise
	Server        = protocol.Server
	Setting       = protocol.Setting
	State         = protocol.State
	Stored        = protocol.Stored
	Write         = protocol.Write
)
