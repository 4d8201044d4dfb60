// This file lets a program's adapter decode the servers' traffic. Its code runs in a process of its own,
// behind the same wall as the world but outside the simulation. So it takes no virtual time, and draws no
// random number of the run. The module raft_ref.program.decoder is the other side.

package main

import (
	"encoding/json"

	"raftref/goroutines/link"
	"raftref/goroutines/messages"
	"raftref/goroutines/protocol"
)

// startDecoder returns the function that asks the adapter's decoder, or nil if it has none.
func (w *world) startDecoder() func(messages.Piece) messages.Decoded {
	if len(w.Decoder) == 0 {
		return nil
	}
	helper, err := link.StartHelper(w.Decoder, environment())
	if err != nil {
		giveUp("cannot start the adapter's decoder: %v", err)
	}
	// A question is a line of JSON, and then any bytes.
	ask := func(question any, data []byte) messages.Decoded {
		var answer struct {
			messages.Decoded
			Problem string
		}
		text, err := helper.Ask(append([]byte(asJSON(question)+"\n"), data...))
		if err == nil {
			err = json.Unmarshal(text, &answer)
		}
		if err != nil {
			answer.Problem = "its decoder does not answer, since " + err.Error()
		}
		if answer.Problem != "" {
			w.refuseWith(refusal{Problem: "the adapter is wrong: " + answer.Problem, IsMistake: true})
		}
		return answer.Decoded
	}
	ask(protocol.Setup{Members: w.Members, Addresses: w.Addresses, Options: w.options}, nil)
	return func(piece messages.Piece) messages.Decoded { return ask(piece, piece.Data) }
}
