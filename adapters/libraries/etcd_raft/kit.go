// This file has short names for the types of the kit, which the build adds.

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
