// This file runs a program that answers the world's questions, such as the decoder of a program's
// messages. It is no server: it has no clock, and the world stands still until it has answered.

package link

import "fmt"

// A Helper is such a program. It reads each question from the descriptor fromWorld, and writes the answer
// to toWorld, both as a record of kindMessage.
type Helper struct{ process Process }

// StartHelper starts a program, which ends with the world.
func StartHelper(command, env []string) (*Helper, error) {
	h := &Helper{Process{options: Options{Command: command, Env: env}}}
	return h, h.process.spawn()
}

// Ask returns the answer to a question, or an error with the program's output if it has ended.
func (h *Helper) Ask(question []byte) ([]byte, error) {
	p := &h.process
	write(p.to, appendRecord(nil, kindMessage, 0, question))
	if answer := p.from.next(); answer.kind != kindEnd {
		return answer.data, nil
	}
	p.reap()
	return nil, fmt.Errorf("it has ended: %s", p.errors.rest())
}
