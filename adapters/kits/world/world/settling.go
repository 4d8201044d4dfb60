// This file tells a write that a crash has interrupted from one that was never made. A server may
// show a term while it stores it, but it must be done after half an election timeout in which no
// fault holds its goroutines or its disk.
//
// So at a crash, settledLine returns the position in the wire, the recording of the run's messages, up
// to which the server has had that time. A term that it has shown before that line must survive.

package main

import (
	"slices"
	"time"

	"raftref/goroutines/steering"
)

// A period is the time for which a fault holds a server up. The fault may yet be shortened.
type period struct {
	from  time.Duration
	fault *item
}

// to returns its end. The last pause or slow call may outlast the fault.
func (p period) to() time.Duration {
	end := p.from + p.fault.Lasts + 2*p.fault.Latency
	if p.fault.Pauses != nil {
		end += p.fault.Pauses.Longest
	}
	return end
}

// A mark is the number of lines that the wire had at some time.
type mark struct {
	at    time.Duration
	lines int
}

type settling struct {
	// holds has the periods in which a fault may have held a server up.
	holds []period // in the order of their beginnings
	marks []mark
}

func (s *settling) markLine() {
	if lines := steering.Lines(); len(s.marks) == 0 || s.marks[len(s.marks)-1].lines < lines {
		s.marks = append(s.marks, mark{now(), lines})
	}
}

// addHold takes a fault that begins now.
func (s *settling) addHold(it *item) {
	if it.Kind != delays {
		s.holds = append(s.holds, period{now(), it})
	}
}

// settledTime returns the last time after which the servers have had that much time.
func (w *world) settledTime() time.Duration {
	needed := w.unit / 2
	from := now() - needed
	// A hold that reaches into the time moves it to before that hold.
	for _, hold := range slices.Backward(w.holds) {
		if hold.to() >= from {
			from = min(from, hold.from-needed)
		}
	}
	return from
}

// settledLine is settledTime as a line of the wire.
func (w *world) settledLine() int {
	from := w.settledTime()
	for _, mark := range slices.Backward(w.marks) {
		if mark.at <= from {
			return mark.lines
		}
	}
	return 0
}
