// This file wraps the parts of a message that came with the storage threads of etcd's Raft library
// 3.6. The adapter, through which the checker raft-ref drives that library, uses these helpers so
// that its other files compile with every version. For 3.5, the build replaces this file with
// api/3.5/api_threads.go.

package main

import "go.etcd.io/raft/v3"

// isBefore36 is whether the library lacks the storage threads and the promises that came with 3.6.
const isBefore36 = false

const appendThread, applyThread = raft.LocalAppendThread, raft.LocalApplyThread

func snapshotIn(m pbMessage) pbSnapshot { return pass(m.Snapshot) }

func responsesIn(m pbMessage) []pbMessage { return m.Responses }

func voteIn(m pbMessage) uint64 { return get(m.Vote) }
