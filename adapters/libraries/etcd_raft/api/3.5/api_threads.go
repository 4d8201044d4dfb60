// This file stands in for the parts of a message that etcd's Raft library got with its storage
// threads in 3.6. For 3.5, the build puts it in place of ../../api_threads.go, so that the rest of
// the adapter, through which the checker raft-ref drives that library, compiles unchanged.

package main

const isBefore36 = true

// No message has these destinations.
const appendThread, applyThread uint64 = 1<<64 - 1, 1<<64 - 2

func snapshotIn(m pbMessage) pbSnapshot { return m.Snapshot }

func responsesIn(pbMessage) []pbMessage { return nil }

func voteIn(pbMessage) uint64 { return 0 }
