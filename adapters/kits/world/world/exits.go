// This file decides what it means if a server's process exits by itself. It may be legitimate: the
// server was removed from the cluster, or could not reach a peer. Then the world, which runs the
// cluster, starts it again if it is still needed, as systemd would. Any other exit is reported as a
// failed assertion.

package main

import (
	"fmt"
	"regexp"
	"slices"

	"raftref/goroutines/link"
	"raftref/goroutines/protocol"
	"raftref/goroutines/scheduler"
)

// mostExits is the number of times that a server may end by itself, without a fault that
// could explain it.
const mostExits = 12

var (
	// socketError matches the errors of Go and gRPC for a lost peer, which a program may keep for long.
	socketError = regexp.MustCompile(`connection (refused|reset by peer|timed out|is shut down)|closed network connection|` +
		`broken pipe|i/o timeout|no route to host|network is unreachable|code = Unavailable`)
	// networkWords matches what a program may say of a lost peer, but also in an assertion.
	networkWords = regexp.MustCompile(`(?i:\bdial|connect|timed out|deadline exceeded|unreachable)|\bEOF\b|Client\.Timeout`)
)

// hasLostPeer reports whether the network explains an exit. The words of its message only say which
// trouble the world must have caused: any in this life, or some just now.
func (w *world) hasLostPeer(s *server, message string) bool {
	since := s.life.began
	if !socketError.MatchString(message) {
		if since = now() - 2*w.scaled(usualRoundTrip); !networkWords.MatchString(message) {
			return false
		}
	}
	isAway := func(other *server) bool { return other != s && other.isMember() && !other.isReady() }
	// The trouble is a partition in force, a member that is down, an error of a socket or a late
	// packet since then, or a fault that has held a server up.
	return len(w.barriers) > 0 || len(w.those(isAway)) > 0 || max(s.life.failedAt, w.troubledAt) > max(since, 0) ||
		slices.ContainsFunc(w.holds, func(hold period) bool { return hold.to() > since })
}

// logTime matches the date and time that package log puts before a message.
var logTime = regexp.MustCompile(`\d{4}/\d\d/\d\d \d\d:\d\d:\d\d(\.\d+)? `)

// exited handles a process that has exited: it reports a failure, or starts the server again later.
func (w *world) exited(s *server, ending link.Ending) {
	ending.Message = logTime.ReplaceAllString(ending.Message, "")
	if w.isSettingUp && w.has[protocol.SetUp] {
		w.exitedInSetUp(s, ending.Message)
		return
	}
	kind := ifElse(w.isStarting(s.life, ending), "start", "exit")
	// Before the first commit, a peer may not have started yet.
	mayMissPeer := w.hasLostPeer(s, ending.Message) && (w.hasInjected || !w.hasCommitted)
	// A status below leaving means that nobody has asked to remove the server. fail ends the run.
	if kind == "exit" && s.status < leaving && !mayMissPeer {
		w.fail(s, kind, ending)
	}
	w.stop(s, "exit")
	noteEvent(meaning{Kind: "exit"}, object{"server": s.id}, "server %d ends: %s", s.id, ending.Message)
	if s.status < leaving && kind == "exit" {
		w.warn("exit", "a server exits at an error of the network, and is restarted: %s", ending.Message)
	} else if s.status < leaving && w.hasInjected {
		w.warn("start", "a server fails to start, and is started again: %s", ending.Message)
	}
	s.exits++
	switch {
	case s.status == removed:
		w.retire(s)
	case s.status == leaving && s.exits >= mostExits: // it knows of its removal
	case (w.hasCommitted || w.hasInjected) && kind == "exit" && !w.storesState(): // it would come back without its log
		s.lastExit = &ending
	case s.exits >= mostExits && !w.hasInjected:
		w.refuseEnding(fmt.Sprintf("server %d has ended %d times", s.id, s.exits), ending)
	case s.exits >= mostExits && w.haveEnded:
		w.fail(s, kind, ending)
	default:
		// Servers that end together start together, since each may need the others at once.
		// The pause grows from one election timeout to eight.
		pause := w.unit << min(s.exits/2, 3)
		w.after(pause-now()%pause, func() { w.start(s) })
	}
}

// isStarting reports whether a life has ended in its start. An adapter may leave that to a goroutine,
// as by `go main()`, which then fails before the server has talked to any other, or in main itself.
func (w *world) isStarting(l *life, ending link.Ending) bool {
	if !l.isStarted || !l.hasPackets && now()-l.began < w.unit/2 {
		return true
	}
	innermost := slices.IndexFunc(ending.Stack, scheduler.Frame.IsUsers)
	return innermost >= 0 && ending.Stack[innermost].Function == "main.main"
}
