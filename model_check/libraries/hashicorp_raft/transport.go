// This file implements raft.Transport on a simulated network, for the harness, the program that
// runs a cluster of hashicorp/raft under random faults in virtual time.
//
// An RPC passes through send, travel, the receiver's handle, and receive. On the way, the network's
// carry may delay or lose it. Requests and replies are checked, and written to the wire: the
// recording that the checker raft-ref reads. A life is one server from a start to its next crash.

package main

import (
	"bytes"
	"errors"
	"io"
	"reflect"
	"time"

	"github.com/hashicorp/raft"
)

// congestedAfter is the number of requests on a link after which each is delayed by congestedDelay.
// They count only once the faults have ended, and anew for each goal of the recovery. That keeps
// the recording of an endless exchange short.
const congestedAfter, congestedDelay = 200, unit / 4

var errNoReply = errors.New("the connection has failed")

// A transport behaves as NetworkTransport does: a request arrives at most once, and may do so after
// its sender has given up.
type transport struct{ node *life }

// traffic is what the transport has seen of a life.
type traffic struct {
	answers      map[int]exchange  // by peer: the last request that the peer has accepted
	sent         map[int]int       // by peer: the count for congestedAfter
	received     map[position]bool // the entries that requests have brought
	refusedAfter position          // the previous entry of the last AppendEntries that it has refused
	timeoutNows  int               // the number of TimeoutNow requests that it has received
	// termRaisers counts the running heartbeat handlers that raise the server's term.
	// callsDuringRaise counts its calls to the harness since the latest of them began.
	termRaisers, callsDuringRaise int
}

// An exchange is a sent request, with the number of its line on the wire.
type exchange struct {
	flight
	message
	snapshot []byte
	line     int
	returned time.Time // when its reply has arrived
}

// A reply is a server's response, with the number by which the wire knows the delivery.
type reply struct {
	call int64
	raft.RPCResponse
	isAccepted bool
}

func (t transport) Consumer() <-chan raft.RPC     { return t.node.requests }
func (t transport) LocalAddr() raft.ServerAddress { return addressOf(t.node.server) }

func (t transport) EncodePeer(_ raft.ServerID, address raft.ServerAddress) []byte {
	return []byte(address)
}

func (t transport) DecodePeer(data []byte) raft.ServerAddress { return raft.ServerAddress(data) }

func (t transport) SetHeartbeatHandler(handler func(raft.RPC)) {
	t.node.enter(0, func() { t.node.onHeartbeat = handler })
}

func (t transport) AppendEntries(id raft.ServerID, _ raft.ServerAddress, request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse) error {
	return t.node.call(id, request, nil, response)
}

func (t transport) RequestVote(id raft.ServerID, _ raft.ServerAddress, request *raft.RequestVoteRequest, response *raft.RequestVoteResponse) error {
	return t.node.call(id, request, nil, response)
}

func (t transport) RequestPreVote(id raft.ServerID, _ raft.ServerAddress, request *raft.RequestPreVoteRequest, response *raft.RequestPreVoteResponse) error {
	return t.node.call(id, request, nil, response)
}

func (t transport) TimeoutNow(id raft.ServerID, _ raft.ServerAddress, request *raft.TimeoutNowRequest, response *raft.TimeoutNowResponse) error {
	return t.node.call(id, request, nil, response)
}

func (t transport) InstallSnapshot(id raft.ServerID, _ raft.ServerAddress, request *raft.InstallSnapshotRequest, response *raft.InstallSnapshotResponse, data io.Reader) error {
	snapshot, err := io.ReadAll(data)
	if err != nil {
		return err
	}
	return t.node.call(id, request, snapshot, response)
}

// call performs one RPC, and blocks until its reply, failure or timeout.
func (node *life) call(to raft.ServerID, request any, snapshot []byte, response any) error {
	sent := node.send(to, request, snapshot)
	if sent == nil {
		return errNoReply
	}
	done := make(chan any, 1)
	go node.travel(sent, sent.deliverIn(node.cluster), done)
	return node.receive(sent, done, response)
}

// travel carries a request over the network, and sends the reply to done. After a loss it sends
// nil, or nothing if losses are silent in this run.
func (node *life) travel(sent *exchange, deliver func(flight) any, done chan<- any) {
	if sent.isSnapshot { // it may be large
		var transfer time.Duration
		locked(func() {
			if !node.isFaultFree && chance(0.2) {
				transfer = node.units(0, 4)
			}
		})
		time.Sleep(transfer)
	}
	if answer := node.carry(sent.flight, deliver); answer != nil || !node.hasSilentLoss {
		done <- answer
	}
}

// send records and checks a request. It returns nil if the connection fails before that.
func (node *life) send(id raft.ServerID, request any, snapshot []byte) (sent *exchange) {
	to, asked := serverOf(id), messageOf(request)
	if asked.method == requestVote && !node.awaitOwnVote(asked.term) {
		return nil
	}
	var delay time.Duration
	locked(func() {
		if node.isFaultFree && asked.method != heartbeat {
			if node.sent[to]++; node.sent[to] > congestedAfter {
				delay = congestedDelay
			}
		}
	})
	node.enter(delay, func() {
		showsLog := asked.method == appendEntries || asked.method == installSnapshot
		if showsLog && node.raft != nil && node.raft.CurrentTerm() > asked.term {
			if !node.hasDeposedSenders {
				return
			}
			noteCondition("deposed sender")
		}
		lastID++
		record("send", `"id":%d,"life":%d,"to":%d,"method":%q,"v":%s`, lastID, node.number, to, asked.method, asked.fields)
		sent = &exchange{message: asked, snapshot: snapshot, line: lines}
		sent.flight = flight{
			id: lastID, from: node.server, route: route{node.number, to},
			isVote:     asked.method == requestVote || asked.method == requestPreVote,
			isSnapshot: asked.method == installSnapshot,
			hasEntries: asked.method == appendEntries && asked.last != asked.previous,
		}
		node.checkSent(sent)
	})
	if sent == nil {
		time.Sleep(time.Millisecond)
	}
	return sent
}

// awaitOwnVote delays a RequestVote while its sender may still be storing its own vote, and says
// whether that has not failed. The library asks first. That is safe, since it counts its own vote
// only once it is stored, but a reader of the wire takes the request for that vote.
func (node *life) awaitOwnVote(term uint64) (isSent bool) {
	for isStoring := true; isStoring; {
		locked(func() {
			isStoring = node.ownVote < term && node.delayed > 0 && node.disk.numbers[termKey] == term
			isSent = node.lostVote != term
		})
		if isStoring {
			time.Sleep(unit / 200)
		}
	}
	return isSent
}

// receive waits for a reply on done, and copies it to response. It returns errNoReply after a loss
// or a timeout.
func (node *life) receive(sent *exchange, done <-chan any, response any) error {
	var answer any
	timeout := time.NewTimer(node.rpcTimeout)
	select {
	case answer = <-done:
		timeout.Stop()
	case <-timeout.C:
	}
	err := errNoReply
	node.enter(0, func() {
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
			newest.line = max(sent.line, node.answers[sent.to].line)
			node.answers[sent.to] = newest
		}
	})
	return err
}

// deliverIn returns the function that delivers the request on arrival. That function returns the
// reply, or nil if the receiver is down or cut off.
func (sent *exchange) deliverIn(c *cluster) func(flight) any {
	return func(arrived flight) any {
		var node *life
		locked(func() {
			if c.reaches(arrived) {
				node = c.lives[arrived.to]
			}
		})
		if node == nil {
			return nil
		}
		return node.handle(sent)
	}
}

// handle passes a request to the library, and records and checks the reply. It returns the reply,
// or nil if the server crashes first.
func (node *life) handle(sent *exchange) (answer any) {
	responses := make(chan raft.RPCResponse, 1)
	rpc := raft.RPC{Command: sent.request, RespChan: responses}
	if sent.isSnapshot {
		rpc.Reader = bytes.NewReader(sent.snapshot)
	}
	mu.Lock()
	lastCall++
	call, before := lastCall, node.observe()
	record("deliver", `"id":%d,"call":%d,"life":%d`, sent.id, call, node.number)
	switch request := sent.request.(type) {
	case *raft.TimeoutNowRequest:
		node.timeoutNows++
	case *raft.AppendEntriesRequest:
		for _, log := range request.Entries {
			node.received[positionOf(log)] = true
		}
	}
	isFast := sent.method == heartbeat && node.hasFastPath && node.onHeartbeat != nil
	if !node.isFaultFree && node.raft.State() == raft.Leader && sent.term > node.raft.CurrentTerm() && chance(0.5) {
		node.serve(1) // calls race with the end of its term
	}
	mu.Unlock()
	if isFast {
		node.handleConcurrently(sent, rpc)
	} else {
		select {
		case node.requests <- rpc:
		case <-node.gone:
			return nil
		}
	}
	select {
	case response := <-responses:
		locked(func() {
			if node.isDown {
				return
			}
			fields, isAccepted := replyOf(response)
			record("handled", `"call":%d,"v":%s`, call, fields)
			node.rememberReply(sent, isAccepted)
			if isAccepted {
				node.checkAccepted(sent, before)
			}
			answer = reply{call, response, isAccepted}
			if sent.method != timeoutNow && sent.method != requestPreVote {
				node.injectAfterReply(sent.flight, isAccepted)
			}
		})
	case <-node.gone:
	}
	return answer
}

// handleConcurrently runs the library's heartbeat handler on this goroutine, beside the server's
// main loop, and notes if the two may race.
func (node *life) handleConcurrently(sent *exchange, rpc raft.RPC) {
	raises := 0
	locked(func() {
		term, isFollower := node.raft.CurrentTerm(), node.raft.State() == raft.Follower
		if sent.term >= term && !isFollower || sent.term > term && node.delayed > 0 {
			noteCondition("concurrent heartbeat")
		}
		if sent.term > term {
			raises, node.callsDuringRaise = 1, 0
		}
		node.termRaisers += raises
	})
	node.onHeartbeat(rpc)
	locked(func() { node.termRaisers -= raises })
}
