// This file collects what the traced programs print: the Raft server, and the client, which is the
// user's adapter. When one of them ends, it finds the reason in that text, such as a failed assertion,
// and reports it to the world, the parent process that runs the cluster.

package supervisor

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"regexp"
	"strings"
	"syscall"

	"raftref/goroutines/link"
)

// silence is a descriptor on which nothing ever arrives. At the end of its input, a console would exit or spin.
type silence struct{}

func (*silence) read([]byte) (int, syscall.Errno)  { return 0, syscall.EAGAIN }
func (*silence) write([]byte) (int, syscall.Errno) { return 0, syscall.EINVAL }
func (*silence) events() uint32                    { return 0 }
func (*silence) close()                            {}

// An output is the standard output and error of a program.
type output struct {
	silence
	// last has the end of the text, and passed counts its bytes that the world has got.
	last   []byte
	passed int
}

const keptOutput = 256 << 10 // Go prints the stacks of all goroutines after a fatal error

func (*output) events() uint32 { return pollOut }

// write passes whole lines on.
func (o *output) write(data []byte) (int, syscall.Errno) {
	if o.last = append(o.last, data...); len(o.last) > 2*keptOutput {
		dropped := len(o.last) - keptOutput
		o.last, o.passed = bytes.Clone(o.last[dropped:]), max(o.passed-dropped, 0)
	}
	end := o.passed + bytes.LastIndexByte(o.last[o.passed:], '\n') + 1
	syscall.Write(syscall.Stdout, colour.ReplaceAll(o.last[o.passed:end], nil))
	o.passed = end
	return len(data), 0
}

var (
	// colour matches a terminal's code for a colour, which many loggers print even into a file.
	colour = regexp.MustCompile("\x1b\\[[0-9;]*m")
	// goPanic matches the start of Go's report of a crash, which the world can read.
	goPanic = regexp.MustCompile(`(?m)^(panic|fatal error): `)
	// crashLine matches the line by which a program in C, C++, Rust, Java or Python explains its crash, and lastError a logged error before a farewell.
	crashLine = regexp.MustCompile(`(?m)^(.*(Assertion .* failed|what\(\): )|Exception in thread|thread '.* panicked at .*\n|\w*Error: ).*`)
	lastError = regexp.MustCompile(`(?m)^(.*\b(?:ERROR|FATAL)\b.*)\n.*\z|\z`)
	// lastStack matches the message before a stack that ends the output, as Java and Node print it.
	lastStack = regexp.MustCompile(`(?m)^(\S.*)(?:\n\s+(?:at |\.\.\. ).*)+\z|\z`)
)

// end ends this life, since the client or the server has ended.
func (o *output) end(status syscall.WaitStatus, isClient bool) {
	// If the last line is unfinished, a newline passes it on.
	o.write([]byte("\n"[:min(len(o.last)-o.passed, 1)]))
	text := strings.TrimSpace(colour.ReplaceAllString(string(o.last), ""))
	if isClient {
		link.Fail(cmp.Or(text[strings.LastIndexByte(text, '\n')+1:], "the adapter has ended: let its methods raise instead"))
	}
	// Go exits with 2 after a panic.
	if found := goPanic.FindAllStringIndex(text, -1); found != nil && status.ExitStatus() == 2 {
		link.End("panic: " + text[found[len(found)-1][1]:])
	}
	// A stack may follow the reason, but an old line is no reason.
	reason := strings.Join(strings.Fields(crashLine.FindString(text[max(len(text)-4000, 0):])), " ")
	if status.Signaled() {
		link.End("panic: " + strings.TrimSuffix(fmt.Sprintf("signal %q: %s", status.Signal(), reason), ": "))
	}
	// The world quotes the last line of the output, so the reason is repeated there.
	if reason = cmp.Or(reason, lastStack.FindStringSubmatch(text)[1], lastError.FindStringSubmatch(text)[1]); reason != "" && !strings.HasSuffix(text, reason) {
		fmt.Println(reason)
	}
	os.Exit(status.ExitStatus())
}
