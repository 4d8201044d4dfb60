package disk

import "syscall"

// The system calls that differ by architecture, or that package syscall lacks.
const (
	sysFstatat       = syscall.SYS_NEWFSTATAT
	sysSyncfs        = 306
	sysRenameat2     = 316
	sysCopyFileRange = 326
	sysPwritev2      = 328
	sysStatx         = 332
)

var (
	duplicatingTraps = []uintptr{syscall.SYS_DUP2, syscall.SYS_DUP3}
	olderTimeTraps   = []uintptr{syscall.SYS_UTIME, syscall.SYS_UTIMES, syscall.SYS_FUTIMESAT}
)
