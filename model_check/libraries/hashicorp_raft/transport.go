package main

import (
	"bytes"
	"errors"
	"io"
	"reflect"
	"time"

	"github.com/hashicorp/raft"
)

// A link that carries more requests while a goal is awaited slows down. That keeps the recording
// of an endless exchange short.
const congestedAfter, congestedDelay = 200, unit / 4

var errNoReply = errors.New("the connection has failed")

// A transport behaves as NetworkTransport does: a request arrives at most once, and may do so after
// its sender has given up.
type transport struct{ own *life }

// traffic is what the transport has seen of a life.
type traffic struct {
	answers      map[int]exchange  // by server: the last request that it has accepted
	sent         map[int]int       // by server: the requests while a goal is awaited
	received     map[position]bool // the entries that requests have brought
	refusedAfter position          // what precedes the last entries that it has refused
	timeoutNows  int               // those that it has received
	// raising counts the heartbeats that are raising its term, and callsMeanwhile its calls since.
	raising, callsMeanwhile int
}

// An exchange is a request with its place on the wire.
type exchange struct {
	flight
	message
	snapshot []byte
	line     int
	returned time.Time // when its reply has arrived
}

type reply struct {
	call int64
	raft.RPCResponse
	isAccepted bool
}

func (t transport) Consumer() <-chan raft.RPC     { return t.own.requests }
func (t transport) LocalAddr() raft.ServerAddress { return addressOf(t.own.server) }

func (t transport) EncodePeer(_ raft.ServerID, address raft.ServerAddress) []byte {
	return []byte(address)
}

func (t transport) DecodePeer(data []byte) raft.ServerAddress { return raft.ServerAddress(data) }

func (t transport) SetHeartbeatHandler(handler func(raft.RPC)) {
	t.own.enter(0, func() { t.own.onHeartbeat = handler })
}

func (t transport) AppendEntries(id raft.ServerID, _ raft.ServerAddress, request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse) error {
	return t.own.call(id, request, nil, response)
}

func (t transport) RequestVote(id raft.ServerID, _ raft.ServerAddress, request *raft.RequestVoteRequest, response *raft.RequestVoteResponse) error {
	return t.own.call(id, request, nil, response)
}

func (t transport) RequestPreVote(id raft.ServerID, _ raft.ServerAddress, request *raft.RequestPreVoteRequest, response *raft.RequestPreVoteResponse) error {
	return t.own.call(id, request, nil, response)
}

func (t transport) TimeoutNow(id raft.ServerID, _ raft.ServerAddress, request *raft.TimeoutNowRequest, response *raft.TimeoutNowResponse) error {
	return t.own.call(id, request, nil, response)
}

func (t transport) InstallSnapshot(id raft.ServerID, _ raft.ServerAddress, request *raft.InstallSnapshotRequest, response *raft.InstallSnapshotResponse, data io.Reader) error {
	snapshot, err := io.ReadAll(data)
	if err != nil {
		return err
	}
	return t.own.call(id, request, snapshot, response)
}

func (own *life) call(to raft.ServerID, request any, snapshot []byte, response any) error {
	sent := own.send(to, request, snapshot)
	if sent == nil {
		return errNoReply
	}
	done := make(chan any, 1)
	go own.travel(sent, sent.deliverIn(own.cluster), done)
	return own.receive(sent, done, response)
}

// travel gives done the result of carry, unless that is a loss which stays silent.
func (own *life) travel(sent *exchange, deliver func(flight) any, done chan<- any) {
	if sent.isSnapshot { // it may be large
		var transfer time.Duration
		locked(func() {
			if !own.isCalm && chance(0.2) {
				transfer = own.units(0, 4)
			}
		})
		time.Sleep(transfer)
	}
	if answer := own.carry(sent.flight, deliver); answer != nil || !own.hasSilentLoss {
		done <- answer
	}
}

// send records a request. It returns nil if the connection fails before that.
func (own *life) send(id raft.ServerID, request any, snapshot []byte) (sent *exchange) {
	to, asked := serverOf(id), messageOf(request)
	if asked.method == requestVote && !own.awaitOwnVote(asked.term) {
		return nil
	}
	var delay time.Duration
	locked(func() {
		if own.isCalm && asked.method != heartbeat {
			if own.sent[to]++; own.sent[to] > congestedAfter {
				delay = congestedDelay
			}
		}
	})
	own.enter(delay, func() {
		showsLog := asked.method == appendEntries || asked.method == installSnapshot
		if showsLog && own.raft != nil && own.raft.CurrentTerm() > asked.term {
			if !own.hasDeposedSenders {
				return
			}
			meet("deposed sender")
		}
		lastID++
		record("send", `"id":%d,"life":%d,"to":%d,"method":%q,"v":%s`, lastID, own.number, to, asked.method, asked.fields)
		sent = &exchange{message: asked, snapshot: snapshot, line: lines}
		sent.flight = flight{
			id: lastID, from: own.server, route: route{own.number, to},
			isVote:     asked.method == requestVote || asked.method == requestPreVote,
			isSnapshot: asked.method == installSnapshot,
			hasEntries: asked.method == appendEntries && asked.last != asked.previous,
		}
		own.checkSent(sent)
	})
	if sent == nil {
		time.Sleep(time.Millisecond)
	}
	return sent
}

// awaitOwnVote delays a RequestVote while its sender may still be storing its own vote, and says
// whether that has not failed. The library asks first. That is safe, since it counts its own vote
// only once it is stored, but a reader of the wire takes the request for that vote.
func (own *life) awaitOwnVote(term uint64) (isSent bool) {
	for isStoring := true; isStoring; {
		locked(func() {
			isStoring = own.ownVote < term && own.delayed > 0 && own.disk.numbers[termKey] == term
			isSent = own.lostVote != term
		})
		if isStoring {
			time.Sleep(unit / 200)
		}
	}
	return isSent
}

// receive waits for the result of carry, and hands it to the sender.
func (own *life) receive(sent *exchange, done <-chan any, response any) error {
	var answer any
	timeout := time.NewTimer(own.rpcTimeout)
	select {
	case answer = <-done:
		timeout.Stop()
	case <-timeout.C:
	}
	err := errNoReply
	own.enter(0, func() {
		got, isAnswered := answer.(reply)
		if !isAnswered {
			return
		}
		record("return", `"call":%d`, got.call)
		if err = got.Error; got.Response != nil {
			reflect.ValueOf(response).Elem().Set(reflect.ValueOf(got.Response).Elem())
		}
		if got.isAccepted && !sent.isVote {
			sent.returned = time.Now()
			newest := *sent
			newest.line = max(sent.line, own.answers[sent.to].line)
			own.answers[sent.to] = newest
		}
	})
	return err
}

// deliverIn is the receiving side for carry. It returns a reply, or nil.
func (sent *exchange) deliverIn(c *cluster) func(flight) any {
	return func(arrived flight) any {
		var own *life
		locked(func() {
			if c.reaches(arrived) {
				own = c.lives[arrived.to]
			}
		})
		if own == nil {
			return nil
		}
		return own.handle(sent)
	}
}

func (own *life) handle(sent *exchange) (answer any) {
	responses := make(chan raft.RPCResponse, 1)
	rpc := raft.RPC{Command: sent.request, RespChan: responses}
	if sent.isSnapshot {
		rpc.Reader = bytes.NewReader(sent.snapshot)
	}
	mu.Lock()
	lastCall++
	call, before := lastCall, own.observe()
	record("deliver", `"id":%d,"call":%d,"life":%d`, sent.id, call, own.number)
	switch request := sent.request.(type) {
	case *raft.TimeoutNowRequest:
		own.timeoutNows++
	case *raft.AppendEntriesRequest:
		for _, each := range request.Entries {
			own.received[positionOf(each)] = true
		}
	}
	isFast := sent.method == heartbeat && own.hasFastPath && own.onHeartbeat != nil
	if !own.isCalm && own.raft.State() == raft.Leader && sent.term > own.raft.CurrentTerm() && chance(0.5) {
		own.serve(1) // calls race with the end of its term
	}
	mu.Unlock()
	if isFast {
		own.handleConcurrently(sent, rpc)
	} else {
		select {
		case own.requests <- rpc:
		case <-own.gone:
			return nil
		}
	}
	select {
	case response := <-responses:
		locked(func() {
			if own.isDown {
				return
			}
			fields, isAccepted := replyOf(response)
			record("handled", `"call":%d,"v":%s`, call, fields)
			own.rememberReply(sent, isAccepted)
			if isAccepted {
				own.checkAccepted(sent, before)
			}
			answer = reply{call, response, isAccepted}
			if sent.method != timeoutNow && sent.method != requestPreVote {
				own.react(sent.flight, isAccepted)
			}
		})
	case <-own.gone:
	}
	return answer
}

// handleConcurrently runs the handler of heartbeats on this goroutine, and not on the main one.
func (own *life) handleConcurrently(sent *exchange, rpc raft.RPC) {
	raises := 0
	locked(func() {
		term, isFollower := own.raft.CurrentTerm(), own.raft.State() == raft.Follower
		if sent.term >= term && !isFollower || sent.term > term && own.delayed > 0 {
			meet("concurrent heartbeat")
		}
		if sent.term > term {
			raises, own.callsMeanwhile = 1, 0
		}
		own.raising += raises
	})
	own.onHeartbeat(rpc)
	locked(func() { own.raising -= raises })
}
