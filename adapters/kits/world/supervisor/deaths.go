// This file passes on what a thread of the server prints when it or one of its tasks may be dying; see package
// uncaught. The report may go to any file, since a logger may take it.
//
// Nothing here takes a lock or makes a map, at which the scheduler would draw from the seed. Saved runs have not.

package supervisor

import (
	"bytes"
	"encoding/base64"
	"strconv"
	"syscall"

	"raftref/goroutines/link"
	"raftref/goroutines/uncaught"
)

const (
	// longestReport limits the bytes that are passed on after a line that may begin a report.
	longestReport = 64 << 10
	// longestLine limits the unfinished line that is kept, since Python and Rust may print one in pieces.
	longestLine = 256
)

// lastWords follows what a thread has done since it has last waited for input or for a time.
type lastWords struct {
	line []byte
	// reportFile is the file to which it may be writing a report, of which reportLeft more bytes are passed on.
	reportFile *file
	reportLeft int
	// hasMetEnd is set once it has found a connection closed or refused.
	hasMetEnd bool
}

// seeWrite takes the bytes that a thread of the server writes to a file, a pipe or its output.
func (t *thread) seeWrite(f *file, data []byte) {
	if _, isSocket := f.stream.(*socket); isSocket || t.isClient || len(data) > longestReport {
		return
	}
	isFirst := false
	if t.reportLeft <= 0 || f != t.reportFile {
		t.line = append(t.line, data[:min(len(data), longestLine)]...)
		begun := t.line[:len(t.line)-min(len(data), longestLine)]
		if isFirst = uncaught.MayBegin(t.line) || uncaught.MayBegin(data); !isFirst {
			t.line = t.line[:copy(t.line, unfinishedLine(t.line, data))]
			return
		}
		data, t.line = append(begun, data...), nil
		t.reportFile, t.reportLeft = f, longestReport
	}
	t.reportLeft -= len(data)
	// This is a protocol.Report with Printed.
	printed := strconv.AppendInt(nil, int64(t.id), 10)
	printed = strconv.AppendBool(append(printed, ' '), isFirst)
	printed = strconv.AppendBool(append(printed, ' '), t.hasMetEnd)
	printed = append(append(printed, ' '), data...)
	link.Send(link.Server, append(base64.StdEncoding.AppendEncode([]byte(`{"Printed":"`), printed), `"}`...))
}

// unfinishedLine returns the end of the line that some data leave open. line ends with the start of the data.
func unfinishedLine(line, data []byte) []byte {
	if len(data) > longestLine {
		line = data
	}
	line = line[max(len(line)-longestLine, 0):]
	return line[bytes.LastIndexByte(line, '\n')+1:]
}

// seeResult takes the result of any call.
func (t *thread) seeResult(result int64) {
	switch syscall.Errno(-result) {
	case syscall.ECONNRESET, syscall.ECONNREFUSED, syscall.EPIPE:
		t.hasMetEnd = true
	}
}

// seeWait is called before a thread blocks. It then turns to other work, unless it needs a lock or room for
// its report.
func (t *thread) seeWait() {
	if name := nameOf(t.regs.call); name != "futex" && name != "write" && name != "writev" {
		t.reportLeft, t.hasMetEnd = 0, false
	}
}
