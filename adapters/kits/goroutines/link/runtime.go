//go:build raftref

// This file names the hooks that the overlay adds to Go's runtime.

package link

import "runtime"

const mayWait = runtime.RaftrefMayWait

var (
	output     = &runtime.RaftrefOutput
	beforeInit = &runtime.RaftrefBeforeInit
	beforeExit = &runtime.RaftrefExit
	onRecover  = &runtime.RaftrefRecover
)

func read(fd int, b []byte) int { return runtime.RaftrefRead(fd, b) }
func write(fd int, b []byte)    { runtime.RaftrefWrite(fd, b) }
func usesCgo() bool             { return runtime.RaftrefCgo() }
func end()                      { runtime.RaftrefEnd() }
