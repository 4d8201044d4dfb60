// This file decides what it means if a thread or a task of a program dies, and its process lives on. As a
// panic of a goroutine is, that is a finding, and ends the run. exits.go decides on a process that ends.
//
// A death is correct after a fault of the disk, and in a server that is being removed. One that a lost peer
// may explain is no finding either, but it is named if the cluster then does not recover.

package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"raftref/goroutines/link"
	"raftref/goroutines/steering"
	"raftref/goroutines/uncaught"
)

// outlivesThreads is set to repeat a run that was saved for another finding. It must get as far as it did.
var outlivesThreads = steering.Number("OUTLIVES_THREADS") != 0

// deaths has what the threads of a life have printed of their deaths.
type deaths struct {
	// lastWords has the text of each thread, from the line on that may begin a report.
	lastWords map[string]*lastWords
	// tolerated describes the latest death that was no finding, as the end of a sentence.
	tolerated string
	// hasEnded is set if the process has ended by itself.
	hasEnded bool
}

type lastWords struct {
	text      []byte
	hasMetEnd bool
	isDue     bool
}

// colour matches a terminal's code for a colour, which many loggers print even into a file.
var colour = regexp.MustCompile("\x1b\\[[0-9;]*m")

// takeLastWords takes the field Printed of a protocol.Report.
func (w *world) takeLastWords(s *server, printed []byte) {
	parts, l := strings.SplitN(string(printed), " ", 4), s.life
	thread, isFirst, hasMetEnd := parts[0], parts[1] == "true", parts[2] == "true"
	if l.lastWords == nil {
		l.lastWords = map[string]*lastWords{}
	}
	if isFirst {
		l.lastWords[thread] = &lastWords{hasMetEnd: hasMetEnd}
	}
	words := l.lastWords[thread]
	if words.text = append(words.text, parts[3]...); words.isDue {
		return
	}
	// The wait lets the thread finish its report, and the process end if it is going to.
	words.isDue = true
	w.dueLastWords++
	w.after(w.unit/20, func() {
		words.isDue = false
		w.dueLastWords--
		if !l.hasEnded && !l.hasDiskError && !s.isDamaged && s.status < leaving {
			w.judgeLastWords(s, l, words)
		}
	})
}

func (w *world) judgeLastWords(s *server, l *life, words *lastWords) {
	for _, report := range uncaught.Reports(colour.ReplaceAllString(string(words.text), "")) {
		switch {
		case report.MayBeCaught:
			l.tolerated = fmt.Sprintf("; the main thread of server %d may have died of %.200s", s.id, report.Message)
		case outlivesThreads || report.MayBeHarmless(words.hasMetEnd):
			l.tolerated = fmt.Sprintf("; a thread or task of server %d has died of %.200s", s.id, report.Message)
			w.warn("dead thread", "a thread or task dies, and its server runs on: %.200s", report.Message)
		default:
			w.fail(s, "dead-thread", link.Ending{Message: report.Message})
		}
	}
}

// awaitLastWords lets the deaths in the last moments of a run be judged.
func (w *world) awaitLastWords() {
	w.await(w.unit, func() bool { return w.dueLastWords == 0 })
}

// deadThread names a death that was no finding, as the end of a sentence on a cluster that does not recover.
func (w *world) deadThread(concerned []*server) string {
	for _, s := range slices.Concat(concerned, w.servers) {
		if s.isUp() && s.life.tolerated != "" {
			return s.life.tolerated
		}
	}
	return ""
}
