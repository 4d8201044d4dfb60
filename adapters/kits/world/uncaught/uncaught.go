// Package uncaught reads the reports that runtimes print when a thread or a task dies, and its process
// lives on. Nothing else shows such a death from outside: a thread's exit looks like any other, and a task
// has none.
//
// The supervisor passes on what a thread prints from a line that MayBegin a report, and the world takes
// the Reports in that text.
package uncaught

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// A Report tells of an exception or a panic that no code of the program has handled.
type Report struct {
	// Message has its type and its text.
	Message string
	// Causes has the messages of the exceptions that have led to it.
	Causes []string
	// MayBeCaught marks the exception of a main thread in Python, which looks like one that the top level of
	// a module has caught and printed.
	MayBeCaught bool
}

const pythonTraceback = "Traceback (most recent call last):"

// asyncioHeads precede the traceback of a task. Its frames are all the program's, so they tell nothing.
var asyncioHeads = []string{"Task exception was never retrieved", "Unhandled exception in client_connected_cb"}

// threadHead precedes the traceback of a thread that was started without the module threading.
const threadHead = "Exception ignored in thread started by"

var marks = []string{
	pythonTraceback, asyncioHeads[0], asyncioHeads[1], threadHead, `Exception in thread "`, " panicked at ", "http: panic serving ",
}

// MayBegin reports whether a text has words with which a report begins.
func MayBegin(text []byte) bool {
	return slices.ContainsFunc(marks, func(mark string) bool { return bytes.Contains(text, []byte(mark)) })
}

// lazily compiles an expression at its first use. The supervisor links this package, and must start fast.
func lazily(expression string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expression) })
}

var (
	rustPanic     = lazily(`thread '[^']*'(?: \(\d+\))? (panicked at .*)`)
	javaException = lazily(`Exception in thread "[^"]*" (\S.*)`)
	// goHandler matches the panic of a handler, which package net/http recovers.
	goHandler = lazily(`http: panic serving \S+: (.*)`)
	// outermost matches the frames in which Python's library takes what a thread, a child process, a
	// callback or a handler has not caught. A traceback begins in the frame that has caught its exception.
	outermost = lazily(`^  File ".*/(?:threading|socketserver|multiprocessing/process|asyncio/events|asyncio/selector_events)\.py"`)
	topLevel  = lazily(`^  File ".*, in (?:<module>|_run_module_as_main)$`)
	// margin matches what Python puts before the lines of an exception group.
	margin = lazily(`^ +(?:\| |\+ Exception Group )`)
	// chained matches the lines between the tracebacks of an exception and of its consequence.
	chained = lazily(`^(?:During handling of the above exception|The above exception was the direct cause)`)
)

// Reports returns the whole reports in what one thread has printed.
func Reports(text string) (reports []Report) {
	lines := strings.Split(text, "\n")
	lines = lines[:len(lines)-1] // the last one is empty, or not yet whole
	hasHead := false
	for at := 0; at < len(lines); at++ {
		line, rest := lines[at], lines[at+1:]
		isHead := func(head string) bool { return strings.Contains(line, head) }
		if found := rustPanic().FindStringSubmatch(line); found != nil && !strings.HasSuffix(line, ":") {
			reports = append(reports, Report{Message: found[1]})
		} else if found != nil && len(rest) > 0 {
			reports = append(reports, Report{Message: found[1] + " " + rest[0]})
		} else if found := javaException().FindStringSubmatch(line); found != nil {
			reports = append(reports, Report{Message: found[1], Causes: javaCauses(rest)})
		} else if found := goHandler().FindStringSubmatch(line); found != nil {
			reports = append(reports, Report{Message: found[1]})
		} else if isHead(threadHead) || slices.ContainsFunc(asyncioHeads, isHead) {
			hasHead = true
		} else if strings.HasSuffix(line, pythonTraceback) {
			report, firstFrame, length := pythonException(lines[at:])
			isCertain := hasHead || outermost().MatchString(firstFrame)
			if report.MayBeCaught = !isCertain; report.Message != "" && (isCertain || topLevel().MatchString(firstFrame)) {
				reports = append(reports, report)
			}
			at, hasHead = at+length-1, false
		}
	}
	return reports
}

// javaCauses returns the causes in the stack with which some lines begin.
func javaCauses(lines []string) (causes []string) {
	for _, line := range lines {
		if cause, isCause := strings.CutPrefix(line, "Caused by: "); isCause {
			causes = append(causes, cause)
		} else if !strings.HasPrefix(line, "\t") {
			break
		}
	}
	return causes
}

// pythonException reads the chain of tracebacks with which some lines begin. It returns the last exception,
// the first frame of its traceback, and the number of lines. The Message is empty if the lines end early.
func pythonException(lines []string) (report Report, firstFrame string, length int) {
	// A traceback is open until the line with its exception, and another is due after a line that chains them.
	isOpen, isDue, isMember := false, true, false
	// A timer is often written as a wait with a timeout, so its handler may do any work. The timeout explains
	// only an exception that the handler's own frame raises in its place.
	handler, innermost, isRaised, isInTimer := "", "", false, false
	for at, whole := range lines {
		line := margin().ReplaceAllString(whole, "")
		isInGroup := strings.HasPrefix(strings.TrimLeft(whole, " "), "|")
		switch {
		case strings.HasSuffix(line, pythonTraceback) && (isDue || isInGroup):
			if isOpen, isDue, isMember = true, false, isInGroup; !isMember && at+1 < len(lines) {
				firstFrame = margin().ReplaceAllString(lines[at+1], "")
			}
		case isOpen && strings.HasPrefix(line, `  File "`):
			innermost, isRaised = functionOf(line), false
		case isOpen && strings.HasPrefix(line, " "):
			isRaised = isRaised || strings.HasPrefix(line, "    raise ")
		case isOpen:
			// The members of a group follow it, and say more than it does.
			if isInTimer && (!isRaised || innermost != handler) {
				report.Causes = nil
			} else if report.Message != "" {
				report.Causes = append(report.Causes, report.Message)
			}
			report.Message, isOpen, isInTimer, length = line, false, false, at+1
		case chained().MatchString(line):
			isDue, handler = true, functionOf(firstFrame)
			isInTimer = strings.HasPrefix(line, "During") && strings.HasPrefix(report.Message, "TimeoutError")
		case !isOpen && (MayBegin([]byte(line)) || strings.HasPrefix(line, "Exception in thread ")):
			return report, firstFrame, length
		}
	}
	if isOpen || isDue {
		return Report{}, "", len(lines)
	}
	return report, firstFrame, length
}

// functionOf returns the name at the end of a frame's line in a traceback.
func functionOf(frame string) string {
	return frame[strings.LastIndex(frame, " ")+1:]
}

var (
	// ofLostPeer matches the errors of a connection that is refused, broken or silent, and of work that is
	// cancelled.
	ofLostPeer = lazily(`(?i:connection ?(?:refused|reset|aborted|closed|lost)|broken ?pipe|timed ?out|no route to host|unreachable\w* ?(?:host|network)|` +
		`(?:host|network) ?(?:is )?unreachable|not connected|unexpected ?eof)|\bEOF\b|` +
		`\b(?:Connection|Timeout|EOF|IncompleteRead|Cancelled)Error\b|JoinError::Cancelled|` +
		`(?:Socket|Connect|Timeout|EOF|ClosedChannel|Interrupted|Cancellation)Exception\b`)
	// ofMistake matches the exceptions that no missing input explains.
	ofMistake = lazily(`^(?:java\.lang\.)?(?:Assertion|Key|Name|UnboundLocal)Error\b|: assertion .*failed|entered unreachable code`)
)

// MayBeHarmless reports whether the thread may only have ended with its connection or its cancelled work.
// Many servers let the thread of a connection die so. hasMetEnd says that it had just found a connection
// closed, after which a parser may raise anything.
func (r Report) MayBeHarmless(hasMetEnd bool) bool {
	isOfLostPeer := hasMetEnd || ofLostPeer().MatchString(r.Message) || slices.ContainsFunc(r.Causes, ofLostPeer().MatchString)
	return r.MayBeCaught || isOfLostPeer && !ofMistake().MatchString(r.Message)
}
