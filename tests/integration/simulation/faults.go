// The Raft of the Go skeleton with a planted fault, which the option "fault" chooses.
// The tests rename the skeleton's own main. faults.rs and Faults.java have the same faults of
// the Raft. The faults of the adapter test only the checker, so they are only here.

package main

import (
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"syscall"
	"time"
)

var (
	options      map[string]string
	isSimulating bool
	requests     int // the simulations of this process
)

var speed = Setting{Option: "speed", Default: "10000", Draw: []string{"-1", "100"}}

func main() {
	simulate := answerSimulate
	answerSimulate = func(d *dispatcher, r *request, line []byte) []byte {
		if reply, isGiven := options["reply"]; isGiven {
			return fmt.Appendf(nil, `{"type":"simulate_ok","in_reply_to":%d,%s}`, r.MsgID, reply)
		}
		var asked struct{ Trace bool }
		must(json.Unmarshal(line, &asked))
		if requests++; requests == 3 {
			disturb(d, asked.Trace)
		}
		isSimulating = true
		defer func() { isSimulating = false }()
		return simulate(d, r, line)
	}
	Serve(start)
}

// hang first tells the test, which then lets the timeout pass.
func hang() {
	fmt.Fprintln(os.Stderr, "sleeping")
	time.Sleep(time.Hour)
}

// disturb delays or ends a request, through no fault of a server.
func disturb(d *dispatcher, isTraced bool) {
	switch fault := options["fault"]; {
	case fault == "late reply" && !isTraced, fault == "endless trace" && !isTraced:
		hang()
	case fault == "endless trace":
		for {
			d.emit([]byte("null"))
		}
	case fault == "exit without trace" && !isTraced, fault == "exit between runs":
		os.Exit(9)
	case options["interrupt"] != "":
		test, _ := strconv.Atoi(options["interrupt"])
		if test == os.Getppid() {
			must(syscall.Kill(test, syscall.SIGINT))
		}
		time.Sleep(time.Hour)
	}
}

func start(cluster Cluster) (Adapter, error) {
	options = cluster.Options
	if len(os.Args) > 1 { // for two builds that get the same options
		options["fault"] = os.Args[1]
	}
	adapter := Adapter{Name: "faulty", Reports: []string{"applied"}}
	if options["answers"] != "" {
		adapter.Reports = append(adapter.Reports, "answers", "redirect")
	}
	if fields, isGiven := options["declare"]; isGiven {
		must(json.Unmarshal([]byte(fields), &adapter))
	}
	if options["speeds"] == "by settings" {
		adapter.Settings = []Setting{speed}
		adapter.SimulationSpeed, _ = strconv.Atoi(cluster.Value(speed, 1))
	} else if options["speeds"] == "by size" && len(cluster.Nodes) != 3 {
		adapter.SimulationSpeed = -1
	}
	adapter.NewServer = func(id uint64, _ Position) Server { return &faulty{Raft: NewRaft(id, cluster)} }
	return adapter, nil
}

type faulty struct {
	*Raft
	isDeaf, hasTruncated bool
}

func (s *faulty) Fingerprint() string {
	return fmt.Sprint(s.isDeaf, s.hasTruncated, s.Raft.Fingerprint())
}

func (s *faulty) Handle(event Event) Outputs {
	fault := options["fault"]
	if s.isDeaf && event.Type == "deliver" {
		return Outputs{}
	}
	if fault == "slow" && isSimulating {
		time.Sleep(time.Millisecond)
	}
	last, term := s.lastIndex(), s.termAt(s.lastIndex())
	out := s.Raft.Handle(event)
	out.Answers = nil           // it has its own, by an option
	if s.termAt(last) != term { // a conflict has truncated the log, which the self-test does not reach
		s.hasTruncated = true
		s.strike(fault, &out)
	}
	if options["answers"] != "" && event.Type == "propose" {
		out.Answers = []Answer{s.answer(fault, event.Command)}
	}
	if fault == "stops applying" && s.hasTruncated {
		out.Applied = nil
	}
	if fault == "redirects to itself" && s.hasTruncated && event.Type == "propose" && s.role != "leader" {
		out.Redirect = OptionalID(s.id)
	}
	if fault == "equal payloads" && event.Type == "election_timeout" {
		for _, number := range []int{1, 2, 2} {
			out.Messages = append(out.Messages, Message{s.id, s.peers[0], "Ping", Fields{"number": number}, "{}"})
		}
	}
	if fault == "forgets its vote" && event.Type == "restart" {
		s.vote = 0
	}
	if fault == "forgets its log" && event.Type == "restart" {
		s.log = nil
	}
	for i := range out.Messages {
		if fault == "unknown kinds" {
			out.Messages[i].Kind = "My" + out.Messages[i].Kind
			out.Messages[i].Fields = Fields{"term": "new", "index": nil, "entries": 3, "success": []int{1}}
		}
	}
	return out
}

func (s *faulty) answer(fault, command string) Answer {
	switch {
	case s.role != "leader", fault == "wrong refusal" && s.hasTruncated:
		return Answer{Command: command, Outcome: "refused"}
	case fault == "wrong index" && s.hasTruncated:
		return Answer{command, "accepted", s.lastIndex() + 1, s.term}
	case fault == "early success":
		return Answer{command, "committed", s.lastIndex(), 0}
	}
	return Answer{command, "accepted", s.lastIndex(), s.term}
}

func (s *faulty) strike(fault string, out *Outputs) {
	switch {
	case fault == "breach":
		s.vote = 0
	case fault == "changes a command" && s.commit > 0:
		s.log[0].Command = new(string)
	case fault == "impossible round":
		round := float64(1 << 60)
		out.Messages[0].Fields["round"] = &round
	case fault == "wrong sender":
		out.Messages[0].From = 77
	case fault == "stall":
		s.isDeaf = true
	case fault == "crash", fault == "crash in simulations" && isSimulating:
		panic("cannot truncate")
	case fault == "exit", fault == "exit in simulations" && isSimulating:
		os.Exit(7)
	case fault == "hang":
		hang()
	case fault == "silence in simulations" && isSimulating:
		out.Messages = nil
	}
}
