// This file ends the processes that a run has left, except for those that are kept for later runs; see
// the world's keeper.go.

package link

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

const (
	// KeptDir lies beside the servers' disks, and outlasts a run. It exists only under a keeper. A process
	// outlasts its run if that directory has a file whose name is its id.
	KeptDir = "kept"
	// KeeperFile in that directory has the id of the keeper's process.
	KeeperFile = "keeper"
)

// adoptOrphans makes this process the parent of each descendant that loses its own. The programs that a
// supervisor has traced die with it, and someone must wait for them.
func adoptOrphans() {
	const setChildSubreaper = 36
	syscall.RawSyscall(syscall.SYS_PRCTL, setChildSubreaper, 1, 0)
}

// BecomeKeeper makes the KeptDir at a path, and takes over the processes that outlast a run.
func BecomeKeeper(keptDir string) error {
	adoptOrphans()
	if err := os.Mkdir(keptDir, 0o700); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(keptDir, KeeperFile), []byte(strconv.Itoa(os.Getpid())), 0o600)
}

// KillOrphans ends all children that are not kept, and waits for them.
func KillOrphans(keptDir string) {
	children, _ := os.ReadFile("/proc/thread-self/children")
	for text := range strings.FieldsSeq(string(children)) {
		_, notKept := os.Stat(filepath.Join(keptDir, text))
		if pid, err := strconv.Atoi(text); err == nil && notKept != nil {
			(&Process{pid: pid}).reap()
		}
	}
}

// AwaitEnd waits for a child.
func AwaitEnd(pid int) (status syscall.WaitStatus) {
	for {
		if _, err := syscall.Wait4(pid, &status, 0, nil); err != syscall.EINTR {
			return status
		}
	}
}
