// Package messages decodes the servers' traffic, and records Raft's messages as the wire
// (spec/formats/wire_format.md).
//
// It reads the bytes of net/rpc, JSON-RPC, HTTP/1 and gRPC, and plain values of gob or JSON, unless
// the adapter has a decoder of its own. It runs in the world, so it cannot change what the program does.
//
// The wire's rules need a handler to take effect between `deliver` and `handled`, and a reply to be
// used after its `return`. Bytes give such bounds: `send` and `handled` are written when a server writes
// a message's last byte, and `deliver` and `return` just before the bytes of that write arrive.
//
// The rules also need every message of Raft. So whatever may be one, and cannot be read, is a `gap`.
package messages

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"raftref/goroutines/network"
)

// Config connects a Recorder to the world.
type Config struct {
	// Record writes a line of the wire. The fields are JSON without its braces.
	Record func(event, fields string)
	// Passed, if not nil, is called when a request of Raft or its reply has left its server.
	Passed func(Message)
	// Failed, if not nil, is called when a server answers any request of a sender with an error.
	Failed func(server, sender int, method, problem string)
	// Types has the names of the kinds that messages give as numbers.
	Types map[int]string
	// Decode, if not nil, replaces the built-in encodings; see adapted.go.
	Decode func(Piece) Decoded
}

// A Message describes a request or a reply, so that faults can be aimed at it.
type Message struct {
	From, To int // the sender and the receiver of the request
	Kind     Kind
	// IsAccepted is set in a reply that grants a vote, or acknowledges entries.
	IsReply, IsAccepted, HasEntries bool
	// IsOvertaken is set in the reply to a request that has arrived after a later one with entries.
	IsOvertaken bool
}

// A Recorder is the network's Tap.
type Recorder struct {
	Config
	schema           schema
	lastID, lastCall int
	items            map[string]int
	newest           map[[2]int]int // by sending life and receiver, the last request with entries that has arrived
	// backlogs has the requests whose reply may come on any connection.
	backlogs backlogs
	// deliveries has the requests that the adapter has decoded, and lastStream numbers its streams.
	deliveries deliveries
	lastStream int
	// hasSeparateReplies is set once a reply has come as a message of its own.
	hasSeparateReplies bool
	// emptyVote is the method of a vote request whose call has returned nothing readable.
	emptyVote string
	group     string
	gap       gap
	bytes     int
}

// A call is a request. If it is none of Raft, its id is 0.
type call struct {
	Message
	id     int
	method string
	text   string
	// number and life are those of its last delivery; 0 before the first.
	number, life int
	isEtcd       bool
	isAnswered   bool
}

// NewRecorder returns the recorder of one run.
func NewRecorder(config Config) *Recorder {
	return &Recorder{Config: config, items: map[string]int{}, newest: map[[2]int]int{}, deliveries: deliveries{}}
}

// Describe takes the result of Services from a server.
func (r *Recorder) Describe(services []byte) { json.Unmarshal(services, &r.schema) }

// Undecoded returns why the wire lacks messages, or "" if it has all.
func (r *Recorder) Undecoded() string {
	switch {
	case r.gap.reason != "" || r.lastID > 0:
		return r.gap.reason
	case r.Decode != nil:
		return "the adapter has decoded no request"
	}
	return "no message between the servers has a field for the term"
}

// LacksDecoder reports whether the wire might have all messages if the adapter decoded them.
func (r *Recorder) LacksDecoder() bool {
	return r.Decode == nil && r.Undecoded() != "" && r.gap.reason != usesTLS
}

// LacksTypes reports whether the wire might have all messages if Types named their kinds.
func (r *Recorder) LacksTypes() bool { return r.gap.lacksTypes }

// TakeBytes returns the number of bytes that servers have sent each other since the last call.
func (r *Recorder) TakeBytes() (bytes int) {
	bytes, r.bytes = r.bytes, 0
	return bytes
}

// Open begins to read a connection.
func (r *Recorder) Open(route network.Route) network.Stream {
	dialer, acceptor := route.Dialer, route.Acceptor
	r.lastStream++
	s := &stream{Recorder: r, route: route, number: r.lastStream, calls: map[string]*call{}, grpcCalls: map[uint32]*grpcCall{}}
	s.sides = [2]side{{stream: s, from: dialer, to: acceptor, isDialer: true}, {stream: s, from: acceptor, to: dialer}}
	return s
}

// miss notes that from now on the wire may lack messages.
func (r *Recorder) miss(reason string) { r.noteGap(gap{reason: reason}) }

// A gap is the reason why the wire may lack messages.
type gap struct {
	reason string
	// lacksTypes says that a message has a field for its type, whose values are not known.
	lacksTypes bool
}

func (r *Recorder) noteGap(found gap) {
	if r.gap.reason != "" {
		return
	}
	r.gap = found
	recorded := found.reason
	if found.lacksTypes { // saved runs have checksums of these words
		recorded += ": name its types in Config.MessageTypes"
	}
	r.Record("gap", `"reason":`+string(appendString(nil, recorded)))
}

func (r *Recorder) pass(m Message) {
	if r.Passed != nil && m.Kind != Other {
		r.Passed(m)
	}
}

// request takes the request of a call, which may also carry the reply to an earlier one.
func (w *side) request(m message) *call {
	if m = m.typed(w.Types, false).unwrapped(); m.isReply(false) {
		w.separateReply(nil, m)
		return &call{method: m.name}
	}
	return w.send(m)
}

// send records a request, if it is one of Raft.
func (w *side) send(m message) *call {
	c := &call{Message: Message{From: w.from, To: w.to, Kind: kindOfName(m.name)}, method: m.name, isEtcd: m.isEtcd()}
	m, isRaft, problem := m.asRequest()
	o, _ := m.value.(object)
	if problem.reason != "" {
		w.noteGap(problem)
	}
	if !isRaft || w.isOfAnotherGroup(o) {
		return c
	}
	c.method, c.Kind = m.name, kindOfName(m.name)
	// There is a leader now, so votes were granted, by replies that could not be read.
	if c.Kind == Append && w.emptyVote != "" && !w.hasSeparateReplies {
		w.miss("the reply to " + w.emptyVote + " cannot be read")
	}
	if at := o.entries(); at >= 0 {
		o = slices.Clone(o)
		o[at].value, c.HasEntries = w.runsOfItems(o[at].value.([]any)), true
	}
	w.lastID++
	c.id, c.text, w.isVote = w.lastID, string(appendJSON(nil, o)), w.isVote || c.Kind == Vote
	w.Record("send", fmt.Sprintf(`"id":%d,"life":%d,"to":%d,"method":%s,"v":%s`,
		c.id, w.life, w.to, appendString(nil, c.method), c.text))
	route := [2]int{w.life, w.to}
	w.arrivals = append(w.arrivals, func(life int) {
		c.life = life
		c.number = w.deliver(c)
		w.Recorder.backlogs.add(c)
		if c.IsOvertaken = c.Kind == Append && c.id < w.newest[route]; c.HasEntries && !c.IsOvertaken {
			w.newest[route] = c.id
		}
	})
	w.pass(c.Message)
	return c
}

// isOfAnotherGroup reports whether a message names another Raft group than the first message did.
// A wire has one group.
func (r *Recorder) isOfAnotherGroup(o object) bool {
	at := slices.IndexFunc(o, func(f field) bool { return groupField.matches(f.name) })
	if at < 0 {
		return false
	}
	group := string(appendJSON(nil, o[at].value))
	r.group = cmp.Or(r.group, group)
	return group != r.group
}

func (r *Recorder) deliver(c *call) (number int) {
	r.lastCall++
	r.Record("deliver", fmt.Sprintf(`"id":%d,"call":%d,"life":%d`, c.id, r.lastCall, c.life))
	return r.lastCall
}

// runsOfItems records the entries that are new, and returns all as ranges of their numbers. Leaders
// send an entry many times, and the checker then parses it once.
func (r *Recorder) runsOfItems(entries []any) (runs []any) {
	var run []any
	var text []byte
	for _, entry := range entries {
		text = appendJSON(text[:0], withoutEmptyLists(entry))
		n, isKnown := r.items[string(text)]
		if !isKnown {
			n = len(r.items) + 1
			r.items[string(text)] = n
			r.Record("item", fmt.Sprintf(`"n":%d,"v":%s`, n, text))
		}
		// A run is its first and its last number: the entries 3, 4, 5 and 9 give [[3, 5], [9, 9]].
		if run == nil || run[1] != int64(n-1) {
			run = []any{int64(n), nil}
			runs = append(runs, run)
		}
		run[1] = int64(n)
	}
	return runs
}

// withoutEmptyLists replaces empty lists and maps by null. Storing and loading an entry may turn one
// into the other, and the command is still the same.
func withoutEmptyLists(value any) any {
	switch v := value.(type) {
	case []any:
		if len(v) == 0 {
			return nil
		}
		for i := range v {
			v[i] = withoutEmptyLists(v[i])
		}
	case object:
		if len(v) == 0 {
			return nil
		}
		for i := range v {
			v[i].value = withoutEmptyLists(v[i].value)
		}
	}
	return value
}

// reply takes what a call returns: nil if it has succeeded with nothing readable. An error is no
// reply, and does not even show that the handler has ended.
func (w *side) reply(c *call, value any) {
	o, isObject := message{c.method, value}.typed(w.Types, true).unwrapped().value.(object)
	if flag, isFlag := value.(bool); isFlag && !isObject {
		o = object{{"Result", flag}}
	}
	_, hasFlag := o.flag()
	switch isEmpty := !hasFlag && !o.hasTerm(); {
	// The request was none of Raft's, but its reply must not carry a log unseen.
	case c.id == 0:
		if carriesLog(value) || c.Kind == Snapshot && len(o) > 0 {
			w.miss("a server fetches entries or a snapshot by " + c.method)
		}
	case c.number == 0 || c.isEtcd:
	case isEmpty && (c.Kind == Vote || w.hasSeparateReplies): // the reply may come by itself
		if c.Kind == Vote {
			w.emptyVote = c.method
		}
	default:
		w.answer(c, c.number, o, true)
	}
}

// answer records a reply to one delivery of a request.
func (w *side) answer(c *call, number int, reply object, isCertain bool) {
	c.isAnswered = isCertain
	// The checker needs a flag. A guess may justify what the requester does, but proves nothing.
	if isSuccess, isGuessed := reply.guessSuccess(); isGuessed {
		reply, isCertain = append(slices.Clip(reply), field{"success", isSuccess}), false
	}
	fields := fmt.Sprintf(`"call":%d,"v":%s`, number, appendJSON(nil, reply))
	if !isCertain {
		fields += `,"uncertain":true`
	}
	w.Record("handled", fields)
	w.arrivals = append(w.arrivals, func(int) { w.Record("return", fmt.Sprintf(`"call":%d`, number)) })
	m := c.Message
	m.IsAccepted, _ = reply.flag()
	m.IsReply, w.isVote = true, w.isVote || c.Kind == Vote
	w.pass(m)
}
