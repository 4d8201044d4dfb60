// This file replaces ../../api_threads.go for etcd's Raft library 3.5, which has no storage threads.

package main

const isBefore36 = true

// No message has these destinations.
const appendThread, applyThread uint64 = 1<<64 - 1, 1<<64 - 2

func snapshotIn(m pbMessage) pbSnapshot { return m.Snapshot }

func responsesIn(pbMessage) []pbMessage { return nil }

func voteIn(pbMessage) uint64 { return 0 }
