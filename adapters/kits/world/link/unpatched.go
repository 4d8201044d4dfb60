//go:build !raftref

// This file lets the package compile without the overlay, as editors and `go vet` need.

package link

import "time"

const mayWait = unpatched

var (
	output = new(struct {
		Link   int
		Copy   byte
		Now    int64
		Unsent []byte
	})
	beforeInit = new(func())
	beforeExit = new(func(int))
	onRecover  = new(func(any))
)

func read(int, []byte) int { panic(unpatched) }
func write(int, []byte)    { panic(unpatched) }
func usesCgo() bool        { return false }
func end()                 { panic(unpatched) }

func withLocks(text []byte) []byte { return text }

func goroutineWaits() map[uint64]time.Duration { return nil }
