// These tests read the reports of dying threads, whole, cut off and amid other lines.

package uncaught_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"raftref/goroutines/uncaught"
)

const inThread = `Traceback (most recent call last):
  File "/usr/lib/python3.14/threading.py", line 1082, in _bootstrap_inner
    self._context.run(self.run)
`

const inWorker = `Traceback (most recent call last):
  File "/app/server.py", line 9, in work
    step()
`

const timedOut = inWorker + "TimeoutError\n\nDuring handling of the above exception, another exception occurred:\n\n"

var samples = []struct {
	text, message string
	isHarmless    bool
}{
	{"\nthread 'tokio-runtime-worker' (1004) panicked at src/raft.rs:8:5:\nnot a leader\nnote: run with RUST_BACKTRACE=1\n", "panicked at src/raft.rs:8:5: not a leader", false},
	{"ERROR thread 'raft' panicked at 'not a leader': src/raft.rs:8\n", "panicked at 'not a leader': src/raft.rs:8", false},
	{"thread '<unnamed>' panicked at a.rs:1:1:\nErr value: Os { code: 32, kind: BrokenPipe }\n", "panicked at a.rs:1:1: Err value: Os { code: 32, kind: BrokenPipe }", true},
	{"thread 'a' panicked at a.rs:1:1:\nassertion `left == right` failed: timeout\n", "panicked at a.rs:1:1: assertion `left == right` failed: timeout", false},
	{"Exception in thread \"a\" java.lang.AssertionError: 1\n\tat A.run(A.java:3)\n", "java.lang.AssertionError: 1", false},
	{"Exception in thread \"a\" A: 1\n\tat A.run(A.java:3)\nCaused by: java.lang.InterruptedException\n", "A: 1", true},
	{"2026/01/01 00:00:00 http: panic serving 10.0.0.2:4000: index out of range\n", "index out of range", false},
	{inThread + "KeyError: 3\n", "KeyError: 3", false},
	{inWorker + "TimeoutError\n\nThe above exception was the direct cause of the following exception:\n\n" + inThread + "PeerError: 2\n", "PeerError: 2", true},
	{timedOut + inThread + "NameError: x\n", "NameError: x", false},
	{timedOut + inThread + "ValueError: x\n", "ValueError: x", false},
	{timedOut + inThread + "  File \"/app/server.py\", line 5, in elect\n    raise Bad()\nBad\n", "Bad", false},
	{timedOut + inThread + "  File \"/app/server.py\", line 11, in work\n    raise Down()\nDown\n", "Down", true},
	{"ERROR:asyncio:Task exception was never retrieved\nfuture: <Task finished>\n" + inWorker + "OSError: 5\n", "OSError: 5", false},
	{"Traceback (most recent call last):\n  File \"/app/server.py\", line 1, in <module>\nOSError: 5\n", "OSError: 5", true},
}

var otherLines = []string{
	"the leader is 3\n", "\n", inWorker + "KeyError: 4\n", "java.io.IOException: 1\n\tat A.run(A.java:3)\n", "no thread has panicked at all\n",
}

func messages(text string) (found []string) {
	for _, report := range uncaught.Reports(text) {
		found = append(found, report.Message)
	}
	return found
}

func TestEachReportIsRead(t *testing.T) {
	for _, sample := range samples {
		reports := uncaught.Reports(sample.text)
		if !uncaught.MayBegin([]byte(sample.text)) || len(reports) != 1 || reports[0].Message != sample.message ||
			reports[0].MayBeHarmless(false) != sample.isHarmless {
			t.Errorf("%q gives %+v", sample.text, reports)
		}
	}
}

func TestAPartOfAReportGivesNoOtherMessage(t *testing.T) {
	for _, sample := range samples {
		for end := range len(sample.text) {
			if found := messages(sample.text[:end]); found != nil && !slices.Equal(found, []string{sample.message}) {
				t.Errorf("%q gives %q", sample.text[:end], found)
			}
		}
	}
}

func TestOtherLinesNeitherAddNorHideAReport(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		var text strings.Builder
		var wanted []string
		for range random.IntN(6) {
			if sample := samples[random.IntN(len(samples))]; random.IntN(2) == 0 {
				text.WriteString(sample.text)
				wanted = append(wanted, sample.message)
			} else {
				text.WriteString(otherLines[random.IntN(len(otherLines))])
			}
		}
		if found := messages(text.String()); !slices.Equal(found, wanted) {
			t.Fatalf("%q gives %q", text.String(), found)
		}
	}
}
