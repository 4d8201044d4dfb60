// These tests give the recorder odd and bad JSON. test_messages.py runs them.
package probe

import (
	"strings"
	"testing"

	"raftref/goroutines/messages"
)

// recorded returns the wire for a text that is written one byte at a time.
func recorded(text string) string {
	var wire []string
	record := func(event, fields string) { wire = append(wire, event+" "+fields) }
	stream := messages.NewRecorder(messages.Config{Record: record}).Open(1, 2)
	for i := range len(text) {
		stream.Sent(false, 1, []byte(text[i:i+1]))
	}
	return strings.Join(wire, "\n")
}

func voteWith(value string) string {
	return `{"term":1,"candidateId":1,"lastLogIndex":0,"lastLogTerm":0,"x":` + value + "}"
}

func TestEachFormOfJSONIsRecordedAtItsLastByte(t *testing.T) {
	for sent, expected := range map[string]string{
		" [ true,false\t,\r\nnull , [ ] , { } ] ": `[true,false,null,[],{}]`,
		`[-1,1.5e3,0.25,18446744073709551615]`:    `[-1,1500,0.25,-1]`,
		`{ "z" : 1 , "a\"" : { "" : "" } }`:       `{"z":1,"a\"":{"":""}}`,
		`["a\\","],:}","\u00e9\n","é"]`:           `["a\\","],:}","é\n","é"]`,
	} {
		if wire := recorded(voteWith(sent)); !strings.HasSuffix(wire, voteWith(expected)) {
			t.Errorf("%s is recorded as %s", sent, wire)
		}
	}
}

func TestBadJSONIsAGap(t *testing.T) {
	for _, sent := range []string{`[1,]`, `tru`, `{"a" 1}`, strings.Repeat("[", 70) + strings.Repeat("]", 70)} {
		if wire := recorded(voteWith(sent)); !strings.HasPrefix(wire, "gap ") {
			t.Errorf("%s is recorded as %s", sent, wire)
		}
	}
}
