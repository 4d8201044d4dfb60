// This file tells the world what each thread of a server waits for, to explain a stall.

package link

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

// A Wait is a blocked goroutine, or a blocked thread of a program.
type Wait struct {
	// For is the state of a goroutine, such as "chan send", or the system call of a thread with its object.
	For string `json:"for"`
	// Stack is empty for a thread.
	Stack  string        `json:"stack,omitempty"`
	Lasted time.Duration `json:"lasted"`
}

// ListWaits returns the waits of this server. The supervisor replaces it.
var ListWaits = func() (waits []Wait) {
	lasted := goroutineWaits()
	for stack := range strings.SplitSeq(string(stacks(true)), "\n\n") {
		var goroutine uint64
		fmt.Sscanf(stack, "goroutine %d", &goroutine)
		if duration, isBlocked := lasted[goroutine]; isBlocked {
			_, state, _ := strings.Cut(stack, "[")
			waits = append(waits, Wait{state[:strings.IndexAny(state, ",]")], stack, duration})
		}
	}
	return waits
}

func encodedWaits() []byte {
	data, _ := json.Marshal(ListWaits()) // only texts and numbers
	return data
}

// Waits returns the server's list of Wait. Like Stacks, it is not for the functions in Options.
func (p *Process) Waits() json.RawMessage { return p.inquire(kindWaits) }
