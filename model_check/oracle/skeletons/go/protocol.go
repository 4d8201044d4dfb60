// The adapter protocol of raft-ref, which `raft-ref adapter protocol` prints.
//
// Nothing here is specific to one Raft. Implement Server, and call Serve.

package main

import (
	"bufio"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"path"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
)

// Server is one server of your Raft, with its disk. A panic counts as a failure of that server.
type Server interface {
	// Handle processes an event completely. A "restart" includes the crash before it.
	Handle(Event) Outputs
	State() State
	// Fingerprint has all else that influences later steps; no addresses, times or statistics.
	Fingerprint() string
}

// Cluster is the request "init".
type Cluster struct {
	Nodes, Voters []uint64
	Options       map[string]string
}

// Setting is an option that raft-ref may choose anew for each run. Values have no commas or spaces.
type Setting struct {
	Option string `json:"option"`
	// Name is the library's own; empty for a choice of the application.
	Name    string `json:"name,omitempty"`
	About   string `json:"about,omitempty"`
	Default string `json:"default"`
	// Draw has the values to draw from. Repeat one to draw it more often.
	Draw []string `json:"draw,omitempty"`
	// PerServer is whether the servers of one cluster may differ.
	PerServer bool `json:"per_server,omitempty"`
	// Presets has the value in each named configuration that does not use the default.
	Presets map[string]string `json:"presets,omitempty"`
	// Fixed replaces the default in runs that draw no settings. The servers take its values in turn.
	Fixed []string `json:"-"`
}

// Value returns the value of a setting at a server.
func (c Cluster) Value(s Setting, id uint64) string {
	values := []string{s.Default}
	base, hasBase := c.Options["settings"]
	if given, isGiven := c.Options[s.Option]; isGiven {
		values = strings.Split(given, ",")
	} else if preset, isPreset := s.Presets[base]; isPreset {
		return preset
	} else if !hasBase && len(s.Fixed) > 0 {
		values = s.Fixed
	}
	return values[int(id-1)%len(values)]
}

// Adapter says what the servers provide, and makes them.
type Adapter struct {
	Name          string   `json:"name"`
	Unobservable  []string `json:"unobservable"`
	Unsupported   []string `json:"unsupported"`
	Reports       []string `json:"reports,omitempty"`
	Features      []string `json:"features,omitempty"`
	Requires      []string `json:"requires,omitempty"`
	HarmlessKinds []string `json:"harmless_kinds,omitempty"`
	// With Settings, Serve calls its start again whenever they change.
	Settings []Setting `json:"-"`

	Events   []CustomEvent `json:"events,omitempty"`
	Promises []Promise     `json:"promises,omitempty"`

	// SimulationSpeed is about how many steps the servers take in a second. It scales the simulated
	// runs. The default is 10,000, and a negative number turns them off.
	SimulationSpeed int `json:"simulation_speed,omitempty"`

	// NewServer returns a server whose disk has only the snapshot and its term. Both numbers are 0,
	// unless Reports lists "initial_snapshot".
	NewServer func(id uint64, snapshot Position) Server `json:"-"`
}

// CustomEvent declares an event of your own. It arrives as an Event of the Type "custom".
type CustomEvent struct {
	Name        string   `json:"name"`
	Description string   `json:"description"`
	Like        string   `json:"like,omitempty"`     // the standard event whose rules apply
	Argument    string   `json:"argument,omitempty"` // "server", or "number" from 0 to Max
	Max         uint64   `json:"max,omitempty"`
	Roles       []string `json:"roles,omitempty"`       // where searches cause it; by default, in all roles
	Weight      float64  `json:"weight,omitempty"`      // relative to your other events; by default, 1
	Arms        bool     `json:"arms,omitempty"`        // it takes effect in a later step of the server
	ListedOnly  bool     `json:"listed_only,omitempty"` // searched only in State.Due and State.Offered
}

// ListedEvent is a CustomEvent in a State.
type ListedEvent struct {
	Name     string `json:"name"`
	Argument uint64 `json:"argument,omitempty"`
}

// Promise declares something that the library's documentation guarantees, and the adapter checks.
type Promise struct {
	Name   string `json:"name"`
	Text   string `json:"text"`
	Source string `json:"source"`
	Harm   string `json:"harm"` // "safety", "progress" or "minor"
}

// BrokenPromise says how a step broke the Promise of that name.
type BrokenPromise struct {
	Promise string `json:"promise"`
	Details string `json:"details"`
}

// OpenCall is a call or future that must end, by the Promise of that name.
type OpenCall struct {
	Promise string `json:"promise"`
	Call    string `json:"call"`
}

// Event is a request to one server. Each other field belongs to one Type.
type Event struct {
	Type    string
	Command string  // propose
	From    uint64  // deliver
	Payload string  // deliver
	Target  uint64  // transfer
	Index   uint64  // compact
	Read    uint64  // read
	Round   uint64  // lease_expired
	Members Members // change

	Name     string // custom
	Argument uint64 // custom
	Like     *Event // custom, if it is declared like a standard event
}

// Outputs are the effects of an event outside the server.
type Outputs struct {
	Messages  []Message
	Applied   []Applied
	Restored  *Position
	ReadReady []AnsweredRead
	Redirect  OptionalID
	Answers   []Answer
	Broken    []BrokenPromise
}

// Answer is the reply to the client of a command. Without one, the outcome is unknown.
type Answer struct {
	Command string `json:"command"`
	Outcome string `json:"outcome"` // "accepted", "committed" or "refused"
	Index   uint64 `json:"index,omitempty"`
	Term    uint64 `json:"term,omitempty"`
}

// Message has your own encoding as its Payload. Kind and Fields have the names of the protocol.
type Message struct {
	From    uint64 `json:"from"`
	To      uint64 `json:"to"`
	Kind    string `json:"kind"`
	Fields  Fields `json:"fields"`
	Payload string `json:"payload"`
}

// Fields are those of a JSON object.
type Fields = map[string]any

// Entry is an entry of a log. A no-op has neither Command nor Members.
type Entry struct {
	Term    uint64   `json:"term"`
	Command *string  `json:"command"`
	Members *Members `json:"members,omitempty"`
}

// Log is a log in runs, so that a long one is cheap to copy and to report.
type Log []run

// run stands for entries of one term whose commands count up: v7, v8, v9.
type run struct {
	Entry
	Count  uint64 `json:"count"`
	number uint64
}

// LogOf returns a Log with these entries.
func LogOf(entries []Entry) Log {
	runs := Log{}
	for _, entry := range entries {
		if entry.Command != nil && entry.Members == nil {
			runs.AddCommand(entry.Term, []byte(*entry.Command))
		} else {
			runs.Add(entry)
		}
	}
	return runs
}

// Add appends an entry that is no part of a run.
func (l *Log) Add(entry Entry) { *l = append(*l, run{entry, 1, 0}) }

// AddCommand appends a client's command. It may change the last run in place.
func (l *Log) AddCommand(term uint64, command []byte) {
	number := numberIn(command)
	if len(*l) > 0 {
		if last := &(*l)[len(*l)-1]; last.Term == term && last.number > 0 && last.number+last.Count == number {
			last.Count++
			return
		}
	}
	text := string(command)
	*l = append(*l, run{Entry{Term: term, Command: &text}, 1, number})
}

// Prefix returns a copy with at most this many entries.
func (l Log) Prefix(length uint64) Log {
	prefix := make(Log, 0, len(l)+1)
	for _, each := range l {
		if each.Count > length {
			each.Count = length
		}
		if length -= each.Count; each.Count > 0 {
			prefix = append(prefix, each)
		}
	}
	return prefix
}

// numberIn returns the number in a command such as v7, or 0.
func numberIn(command []byte) (number uint64) {
	if len(command) < 2 || len(command) > 10 || command[0] != 'v' || command[1] == '0' {
		return 0
	}
	for _, digit := range command[1:] {
		if digit < '0' || digit > '9' {
			return 0
		}
		number = 10*number + uint64(digit-'0')
	}
	return number
}

// Applied is an entry that was passed to the state machine.
type Applied struct {
	Index uint64 `json:"index"`
	Entry
}

// Position names an entry.
type Position struct {
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
}

// AnsweredRead is a read whose answer reflects the entries up to Index.
type AnsweredRead struct {
	Read  uint64 `json:"read"`
	Index uint64 `json:"index"`
}

// Members is a configuration. Voters must not be nil.
type Members struct {
	Voters   []uint64 `json:"voters"`
	Outgoing []uint64 `json:"outgoing,omitempty"`
	Learners []uint64 `json:"learners,omitempty"`
}

// Stored is the persistent state. Log must not be nil.
type Stored struct {
	CurrentTerm     uint64     `json:"current_term"`
	VotedFor        OptionalID `json:"voted_for"`
	Log             Log        `json:"log"`
	SnapshotIndex   uint64     `json:"snapshot_index,omitempty"`
	SnapshotTerm    uint64     `json:"snapshot_term,omitempty"`
	SnapshotMembers *Members   `json:"snapshot_members,omitempty"`
}

// State is the state in memory. Set a pointer exactly if Adapter.Reports declares its field.
type State struct {
	Stored
	Role         string      `json:"role"`
	CommitIndex  uint64      `json:"commit_index"`
	Disk         *Disk       `json:"disk,omitempty"`
	Backlog      *int        `json:"backlog,omitempty"`
	InContact    *bool       `json:"in_contact,omitempty"`
	SkipsPreVote bool        `json:"skips_pre_vote,omitempty"`
	Transferee   *OptionalID `json:"transferee,omitempty"`
	Reads        *Reads      `json:"reads,omitempty"`
	Members      *Members    `json:"members,omitempty"`
	ShutDown     bool        `json:"shut_down,omitempty"`

	Due       []ListedEvent `json:"due,omitempty"`     // work that the application owes
	Offered   []ListedEvent `json:"offered,omitempty"` // events that matter in this state
	OpenCalls []OpenCall    `json:"open_calls,omitempty"`
}

// Disk has the state that a crash keeps, and the outstanding writes. Writes must not be nil.
type Disk struct {
	Durable Stored  `json:"durable"`
	Writes  []Write `json:"writes"`
}

// Write has the state after a write, and the messages that wait for it. Messages must not be nil.
type Write struct {
	Durable  Stored    `json:"durable"`
	Messages []Message `json:"messages"`
}

// Reads has the reads that a server may still answer, and its rounds.
type Reads struct {
	Pending Numbers `json:"pending"`
	Round   uint64  `json:"round"`
	Expired uint64  `json:"expired,omitempty"`
}

// Numbers are distinct, and in any order.
type Numbers []uint64

// MarshalJSON writes consecutive numbers as [first, last].
func (numbers Numbers) MarshalJSON() ([]byte, error) {
	ranges := [][2]uint64{}
	for _, number := range numbers {
		if last := len(ranges) - 1; last >= 0 && ranges[last][1]+1 == number {
			ranges[last][1] = number
		} else {
			ranges = append(ranges, [2]uint64{number, number})
		}
	}
	return json.Marshal(ranges)
}

// OptionalID is a server, or 0 for none.
type OptionalID uint64

// MarshalJSON writes 0 as null.
func (id OptionalID) MarshalJSON() ([]byte, error) {
	if id == 0 {
		return []byte("null"), nil
	}
	return strconv.AppendUint(nil, uint64(id), 10), nil
}

// AdapterError is for panics that are the adapter's fault, and say nothing about the Raft.
type AdapterError string

// Serve answers requests until the input ends. An error of start refuses the options.
func Serve(start func(Cluster) (Adapter, error)) {
	in, out := bufio.NewReaderSize(os.Stdin, 1<<16), bufio.NewWriterSize(os.Stdout, 1<<16)
	os.Stdout = os.Stderr // for all other output
	d := dispatcher{start: start, out: out}
	for {
		line, err := in.ReadBytes('\n')
		if err == io.EOF && len(line) == 0 {
			return
		}
		if err == nil || err == io.EOF {
			_, err = out.Write(append(d.answer(line), '\n'))
		}
		if err == nil && in.Buffered() == 0 {
			err = out.Flush()
		}
		if err != nil {
			log.Fatal(err)
		}
	}
}

// The codes of errors.
const (
	codeNotSupported = 10
	codeMalformed    = 12
	codeCrash        = 13
)

type request struct {
	MsgID    uint64 `json:"msg_id"`
	Version  int    `json:"protocol_version"`
	Node     uint64
	Snapshot Position // reset
	Events   []Event  // repeat
	Cluster
	Event
}

type replyHeader struct {
	Type      string `json:"type"`
	InReplyTo uint64 `json:"in_reply_to"`
}

type errorReply struct {
	replyHeader
	Code int    `json:"code"`
	Text string `json:"text"`
}

type initReply struct {
	replyHeader
	Adapter
	InForce []settingInForce  `json:"settings,omitempty"`
	States  []json.RawMessage `json:"states"`
}

type settingInForce struct {
	Setting
	Values []string `json:"values"`
}

type eventReply struct {
	replyHeader
	Messages  []Message       `json:"messages"`
	Applied   *[]Applied      `json:"applied,omitempty"`
	Restored  *Position       `json:"restored,omitempty"`
	ReadReady []AnsweredRead  `json:"read_ready,omitempty"`
	Redirect  *OptionalID     `json:"redirect,omitempty"`
	Answers   []Answer        `json:"answers,omitempty"`
	Broken    []BrokenPromise `json:"broken,omitempty"`
}

func (r *request) ok() replyHeader { return replyHeader{r.Type + "_ok", r.MsgID} }

func (r *request) failed(code int, text ...any) []byte {
	return toJSON(errorReply{replyHeader{"error", r.MsgID}, code, fmt.Sprint(text...)})
}

type dispatcher struct {
	start    func(Cluster) (Adapter, error)
	adapter  Adapter
	provided map[string]bool
	servers  map[uint64]Server
	out      *bufio.Writer
}

// answerSimulate is set by simulation.go, without which an adapter works, too.
var answerSimulate func(d *dispatcher, r *request, line []byte) []byte

// emit writes a line at once, ahead of the reply.
func (d *dispatcher) emit(line []byte) {
	d.out.Write(append(line, '\n')) // Flush repeats its error
	if err := d.out.Flush(); err != nil {
		log.Fatal(err)
	}
}

type locatedPanic string

// Recovered adds the place of a panic to the result of recover. If you catch the panic of another
// goroutine, call it in the deferred function, and let Handle panic with its result.
func Recovered(cause any) any {
	switch cause.(type) {
	case nil, AdapterError, locatedPanic:
		return cause
	}
	if os.Getenv("RAFT_REF_STACKS") != "" {
		debug.PrintStack()
	}
	return locatedPanic(fmt.Sprint("panic", panicSite(), ": ", cause))
}

// panicSite is the place of the current panic, outside the runtime and loggers.
func panicSite() string {
	var callers [32]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(4, callers[:])])
	for frame, more := frames.Next(); more; frame, more = frames.Next() {
		name := frame.Function
		if !strings.HasPrefix(name, "runtime.") && !strings.Contains(name, ".Panic") {
			return fmt.Sprintf(" at %s:%d", path.Base(frame.File), frame.Line)
		}
	}
	return ""
}

func (d *dispatcher) answer(line []byte) (reply []byte) {
	r := &request{}
	if err := json.Unmarshal(line, r); err != nil {
		return r.failed(codeMalformed, err)
	}
	defer func() {
		switch cause := Recovered(recover()).(type) {
		case AdapterError:
			reply = r.failed(codeMalformed, cause)
		case locatedPanic:
			reply = r.failed(codeCrash, cause)
		}
	}()
	switch {
	case r.Type == "init":
		return d.init(r)
	case r.Type == "simulate" && d.adapter.SimulationSpeed > 0:
		return answerSimulate(d, r, line)
	case d.servers[r.Node] == nil:
		return r.failed(codeMalformed, "no server ", r.Node)
	case r.Type == "crash": // nothing happens to a server until its restart
		return toJSON(r.ok())
	case r.Type == "reset":
		d.servers[r.Node] = d.adapter.NewServer(r.Node, r.Snapshot)
		return d.report(r, Outputs{})
	case r.Type == "repeat":
		for _, event := range r.Events {
			d.servers[r.Node].Handle(event)
		}
		return d.report(r, Outputs{})
	case d.provided[r.Type]:
		return d.report(r, d.servers[r.Node].Handle(r.Event))
	}
	return r.failed(codeNotSupported, "no request ", r.Type)
}

func (d *dispatcher) init(r *request) []byte {
	if r.Version != 1 {
		return r.failed(codeNotSupported, "unknown version of the protocol: ", r.Version)
	}
	if r.Voters == nil {
		r.Voters = r.Nodes
	}
	adapter, err := d.start(r.Cluster)
	if err != nil {
		return r.failed(codeNotSupported, err)
	}
	adapter.Unobservable, adapter.Unsupported = orEmpty(adapter.Unobservable), orEmpty(adapter.Unsupported)
	adapter.Reports = append(adapter.Reports, "repeat")
	if answerSimulate == nil || adapter.SimulationSpeed < 0 {
		adapter.SimulationSpeed = 0
	} else if adapter.SimulationSpeed == 0 {
		adapter.SimulationSpeed = 10_000
	}
	d.adapter, d.provided, d.servers = adapter, adapter.provided(), map[uint64]Server{}
	reply := initReply{replyHeader: r.ok(), Adapter: adapter}
	for _, setting := range adapter.Settings {
		var values []string
		for _, id := range r.Nodes {
			values = append(values, r.Cluster.Value(setting, id))
		}
		reply.InForce = append(reply.InForce, settingInForce{setting, values})
	}
	for _, id := range r.Nodes {
		d.servers[id] = adapter.NewServer(id, Position{})
		reply.States = append(reply.States, d.withState(Fields{"node": id}, id))
	}
	return toJSON(reply)
}

// provided returns the names of the adapter's events and optional fields.
func (a Adapter) provided() map[string]bool {
	names := map[string]bool{
		"election_timeout": true, "heartbeat_timeout": true, "propose": true, "deliver": true, "restart": true,
	}
	for _, name := range a.Reports {
		names[name] = true
	}
	for _, name := range a.Unsupported {
		delete(names, name)
	}
	names["persist"] = names["disk"]
	names["custom"] = len(a.Events) > 0
	return names
}

func (d *dispatcher) report(r *request, out Outputs) []byte {
	reply := eventReply{replyHeader: r.ok(), Answers: out.Answers, Broken: out.Broken,
		Messages: orEmpty(out.Messages), Restored: out.Restored, ReadReady: out.ReadReady}
	if applied := orEmpty(out.Applied); d.provided["applied"] {
		reply.Applied = &applied
	}
	if r.Type == "propose" && d.provided["redirect"] {
		reply.Redirect = &out.Redirect
	}
	return d.withState(reply, r.Node)
}

// withState returns an object with these fields, and the state and fingerprint of a server.
func (d *dispatcher) withState(fields any, id uint64) []byte {
	object, state := toJSON(fields), toJSON(d.servers[id].State())
	sum := sha256.Sum256(append(state, d.servers[id].Fingerprint()...))
	var decoded any
	if len(d.adapter.Unobservable) > 0 && json.Unmarshal(state, &decoded) == nil {
		omit(decoded, d.adapter.Unobservable)
		state = toJSON(decoded)
	}
	return fmt.Appendf(object[:len(object)-1], `,"state":%s,"fingerprint":"%x"}`, state, sum[:12])
}

func toJSON(value any) []byte {
	text, err := json.Marshal(value)
	if err != nil {
		panic(AdapterError(fmt.Sprint("the reply cannot be written as JSON: ", err)))
	}
	return text
}

// omit removes fields from a decoded state, and from the states on its disk.
func omit(part any, names []string) {
	switch part := part.(type) {
	case Fields:
		for _, name := range names {
			delete(part, name)
		}
		omit([]any{part["disk"], part["writes"], part["durable"]}, names)
	case []any:
		for _, each := range part {
			omit(each, names)
		}
	}
}

// orEmpty replaces a nil slice, which would be written as null.
func orEmpty[T any](items []T) []T {
	if items == nil {
		return []T{}
	}
	return items
}
