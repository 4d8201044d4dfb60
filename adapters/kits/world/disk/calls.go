// This file tells the world of each call on a file, with the code that has made it, while a finding is
// located. Nothing here allocates, since that could move a garbage collection and change the run.

package disk

import (
	"os"
	"runtime"

	"raftref/goroutines/link"
)

// OnCall gets a server's name, and the report of a call: its kind, its file, a detail, and the stack.
// Null bytes separate these parts. The detail is the earlier name of a renamed file, the clients' values
// in a write, or the error of a program's call.
var OnCall func(server string, report []byte)

// ReportsCalls says whether the world wants to hear of calls.
var ReportsCalls = os.Getenv("RAFT_REF_FILE_CALLS") != ""

var (
	callReport [16 << 10]byte
	callNames  = [...]string{Write: "write", Truncate: "truncate", Create: "create", Rename: "rename", Remove: "remove", Sync: "sync", Synced: "synced"}
)

// mostValueBytes limits the values in one report.
const mostValueBytes = 8 << 10

func reportCall(kind, file, detail string) {
	if ReportsCalls {
		data := append(append(beginReport(kind, file), detail...), 0)
		link.Send(link.Disk, data[:len(data)+runtime.Stack(data[len(data):cap(data)], false)])
	}
}

// ReportFailure tells the world that a program's system call, which is given with its object, has failed.
func ReportFailure(call, problem string) {
	link.Send(link.Disk, append(append(beginReport("failed", call), problem...), 0))
}

// reportValues tells the world of the clients' values, such as v0012, in the bytes that a write has put into a file.
func (d *descriptor) reportValues(written span) {
	if !ReportsCalls {
		return
	}
	const digits = 4
	content := buffer[:min(int(written.to-written.from), len(buffer))]
	d.file.live.read(content, written.from)
	data := beginReport("values", d.path)
	empty := len(data)
	for at := 0; at < len(content) && len(data) < mostValueBytes; at++ {
		end := at + 1
		for content[at] == 'v' && end < len(content) && end <= at+digits && '0' <= content[end] && content[end] <= '9' {
			end++
		}
		if end > at+digits {
			data = append(append(data, content[at:end]...), ' ')
		}
	}
	if len(data) > empty {
		link.Send(link.Disk, append(data, 0))
	}
}

func beginReport(kind, file string) []byte {
	data := append(append(append(callReport[:0], callMark), kind...), 0)
	return append(append(data, file...), 0)
}
