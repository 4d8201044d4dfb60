// This file has the forms in which the world tells the user what to change.
//
// The world runs the adapters of two kits: one in Go, and a class in Python for a Linux program. Their
// parts have different names. So the world states a problem without such names, and gives its advice as a
// key. The checker has the words of each kit, in model_check/world/kits.py.

package main

import (
	"fmt"
	"os"

	"raftref/goroutines/steering"
)

// An advice names a change of the adapter. Its arguments fill the gaps in the words.
type advice struct {
	Key       string   `json:"key"`
	Arguments []string `json:"arguments,omitempty"`
}

// advise returns an advice. Write the key as a literal: a test finds it so, and checks that each kit words it.
func advise(key string, arguments ...string) *advice { return &advice{key, arguments} }

// A refusal says why the world cannot make a run. The user reads its parts in this order.
type refusal struct {
	Problem string  `json:"problem"`
	Advice  *advice `json:"advice,omitempty"`
	// Details has further lines, such as a stack. Each begins with a line break.
	Details string `json:"details"`
	// IsMistake says that the kit itself has found a mistake in the adapter.
	IsMistake bool `json:"is_mistake"`
}

// refuse ends a run because of a mistake in its setup, for which there is no advice.
func (w *world) refuse(format string, values ...any) {
	w.refuseWith(refusal{Problem: fmt.Sprintf(format, values...)})
}

// refuseWith ends a run because of a mistake in its setup.
func (w *world) refuseWith(r refusal) {
	// This process only checks the adapter's Config, so its error goes straight to the user.
	if isHello() {
		fmt.Fprintln(os.Stderr, r.Problem+r.Details)
		w.exit(1)
	}
	// A scripted run has chosen an even size by itself, and no fault has come yet. That the cluster
	// does not start is then no mistake of the user's.
	if w.settings.Servers == len(w.Members) && len(w.Members)%2 == 0 && !w.hasInjected {
		w.warn("size", "a cluster of even size is not tested: %s", r.Problem+r.Details) // a Raft may insist on an odd size
		w.finish()
	}
	r.Details += w.choicesInWords()
	steering.Note("refused", asJSON(r))
	w.exit(0)
}

// thread returns the word for a thread of the Raft.
func (w *world) thread() string { return ifElse(w.IsProgram, "thread", "goroutine") }
