// This file tells the world which code has made each call on a file, while a finding is located.

package disk

import (
	"os"
	"runtime"

	"raftref/goroutines/link"
)

// OnCall gets a server's name, and the report of a call: its kind, its file, the earlier name of a
// renamed file, and the stack. Null bytes separate these parts.
var OnCall func(server string, report []byte)

var (
	reportsCalls = os.Getenv("RAFT_REF_FILE_CALLS") != ""
	callReport   [16 << 10]byte // static, since an allocation could move a garbage collection
	callNames    = [...]string{Write: "write", Truncate: "truncate", Create: "create", Rename: "rename", Remove: "remove", Sync: "sync", Synced: "synced"}
)

func reportCall(kind, file, earlier string) {
	if !reportsCalls {
		return
	}
	data := append(callReport[:0], callMark)
	for _, part := range [...]string{kind, file, earlier} {
		data = append(append(data, part...), 0)
	}
	link.Send(link.Disk, data[:len(data)+runtime.Stack(data[len(data):cap(data)], false)])
}
