package disk

import "syscall"

// The system calls that differ by architecture, or that package syscall lacks.
const (
	sysFstatat       = syscall.SYS_FSTATAT
	sysSyncfs        = 267
	sysRenameat2     = 276
	sysCopyFileRange = 285
	sysPwritev2      = 287
	sysStatx         = 291
)

var (
	duplicatingTraps = []uintptr{syscall.SYS_DUP3}
	olderTimeTraps   []uintptr
)
