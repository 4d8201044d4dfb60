// These tests give the recorder odd and bad JSON, and datagrams that an adapter decodes. test_messages.py runs them.
package probe

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"raftref/goroutines/messages"
	"raftref/goroutines/network"
)

// recorded returns the wire for a text that is written one byte at a time.
func recorded(text string) string {
	var wire []string
	record := func(event, fields string) { wire = append(wire, event+" "+fields) }
	stream := messages.NewRecorder(messages.Config{Record: record}).Open(network.Route{Dialer: 1, Acceptor: 2})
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

// replies returns how the replies among some datagrams are recorded: the number of each one's request, with a
// question mark if it is uncertain. Server 1 sends the requests, and server 2 the replies.
func replies(datagrams ...string) (recorded []string) {
	requests := map[int]int{} // by call
	record := func(event, fields string) {
		var line struct {
			ID, Call  int
			Uncertain bool
		}
		json.Unmarshal([]byte("{"+fields+"}"), &line)
		switch event {
		case "deliver":
			requests[line.Call] = line.ID
		case "handled":
			recorded = append(recorded, fmt.Sprint(requests[line.Call], map[bool]string{true: "?"}[line.Uncertain]))
		case "gap":
			recorded = append(recorded, event)
		}
	}
	decode := func(piece messages.Piece) messages.Decoded {
		return messages.Decoded{Messages: []json.RawMessage{piece.Data}}
	}
	recorder := messages.NewRecorder(messages.Config{Record: record, Decode: decode})
	for _, text := range datagrams {
		route := network.Route{Dialer: 1, Acceptor: 2, IsDatagram: true}
		if strings.Contains(text, "Reply") {
			route.Dialer, route.Acceptor = 2, 1
		}
		if arrived, _ := recorder.Open(route).Sent(false, route.Dialer, []byte(text)); arrived != nil {
			arrived(route.Acceptor)
		}
	}
	return recorded
}

func TestADecodedReplyIsCertainOnlyIfItsFieldsNameItsRequest(t *testing.T) {
	ask := func(term int) string {
		return fmt.Sprintf(`{"kind":"RequestVote","term":%d,"last_log_index":0,"last_log_term":0}`, term)
	}
	vote := func(term int, isGranted bool) string {
		return fmt.Sprintf(`{"kind":"RequestVoteReply","term":%d,"vote_granted":%t}`, term, isGranted)
	}
	entry := func(index int) string {
		return fmt.Sprintf(`{"kind":"AppendEntries","term":1,"prev_log_index":%d,"prev_log_term":1,"entries":[{"term":1}],"leader_commit":0}`, index-1)
	}
	const success = `{"kind":"AppendEntriesReply","term":1,"success":true}`
	match := func(index int) string {
		return strings.Replace(success, "}", fmt.Sprintf(`,"match_index":%d}`, index), 1)
	}
	for expected, datagrams := range map[string][]string{
		"1? 2":  {ask(1), vote(1, false), ask(2), vote(2, true)},
		"1 1?":  {ask(1), vote(1, true), vote(1, true)},
		"1? 2?": {ask(1), ask(2), vote(1, true)}, // it may have the term from before the second request
		"2 1 3": {entry(1), entry(2), entry(3), match(2), match(1), match(3)},
		"2?":    {entry(1), entry(3), entry(2), success},
		"gap":   {entry(1), vote(1, true)},
	} {
		if recorded := replies(datagrams...); !slices.Equal(recorded, strings.Fields(expected)) {
			t.Errorf("the replies of %v are recorded as %v, and not as %s", datagrams, recorded, expected)
		}
	}
}
