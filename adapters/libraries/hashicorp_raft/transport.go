// This file implements raft.Transport for a simulated cluster of hashicorp/raft (main.go).
//
// An RPC passes through send, travel, the receiver's handle, and receive. On the way, the network's
// carry may delay or lose it. Requests and replies are checked, and written to the wire: the
// recording that the checker raft-ref reads. A life is one server from a start to its next crash,
// and unit is the heartbeat timeout. breaks reports a broken promise of the library's
// documentation.

package main

import (
	"errors"
	"io"
	"reflect"
	"time"

	"github.com/hashicorp/raft"
)

// congestedAfter is the number of requests on a link after which each is delayed.
// They count only once the faults have ended, and anew for each goal of the recovery. That keeps
// the recording of an endless exchange short.
const congestedAfter = 200

var errNoReply = errors.New("the connection has failed")

// A transport behaves as NetworkTransport does: a request arrives at most once, and may do so after
// its sender has given up.
type transport struct{ node *life }

// An oldTransport lacks pre-votes.
type oldTransport struct {
	raft.Transport
	raft.WithClose
}

func newTransport(node *life) raft.Transport {
	if node.isOld() {
		return oldTransport{transport{node}, transport{node}}
	}
	return transport{node}
}

// traffic is what the transport has seen of a life.
type traffic struct {
	answers      map[int]exchange  // by peer: the last request that the peer has accepted
	sent         map[int]int       // by peer: the count for congestedAfter
	received     map[position]bool // the entries that requests have brought
	refusedAfter position          // the previous entry of the last AppendEntries that it has refused
	timeoutNows  int               // the number of TimeoutNow requests that it has received
	links        []link            // by peer
	// failing has the routines whose last heartbeat has failed, by the request that each reuses.
	failing                            map[*raft.AppendEntriesRequest]bool
	blocked                            *pipeline          // one whose replies the library has ceased to read
	pipelines                          map[*pipeline]bool // those that it has not closed
	seenTerm                           uint64             // the highest of the messages that it has got
	outdated                           *exchange          // its last request whose reply had a later term
	deposedIn, deposedBy               uint64             // the terms of the last such request to a non-voter, and of its reply
	preVoteTerm                        uint64             // the last for which it has asked for pre-votes
	leftTerm                           uint64             // the last term in which its main loop is known to lead no more
	snapshotsInFlight, transportCloses int
}

// An exchange is a sent request, with the number of its line on the wire.
type exchange struct {
	flight
	message
	snapshot    []byte
	line        int
	isPipelined bool
	returned    time.Time // when its reply has arrived
}

// A reply is a server's response, with the number by which the wire knows the delivery.
type reply struct {
	call int64
	raft.RPCResponse
	isAccepted bool
	sent       raft.RPCResponse // as the library has made it; it differs only for an unknownCommand
}

func (t transport) Consumer() <-chan raft.RPC     { return t.node.requests }
func (t transport) LocalAddr() raft.ServerAddress { return addressOf(t.node.server) }

func (t transport) Close() error {
	locked(func() { t.node.transportCloses++ })
	return nil
}

// EncodePeer also observes the server, since the library calls it first for most requests.
func (t transport) EncodePeer(_ raft.ServerID, address raft.ServerAddress) []byte {
	locked(t.node.observe)
	return []byte(address)
}

func (t transport) DecodePeer(data []byte) raft.ServerAddress { return raft.ServerAddress(data) }

func (t transport) SetHeartbeatHandler(handler func(raft.RPC)) {
	t.node.enter("SetHeartbeatHandler", 0, func() { t.node.onHeartbeat = handler })
}

func (t transport) AppendEntries(id raft.ServerID, address raft.ServerAddress, request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse) error {
	node := t.node
	// Any other request is a heartbeat, whose failures the library must tell its observers.
	if request.Entries != nil || request.PrevLogEntry > 0 || request.LeaderCommitIndex > 0 {
		locked(func() { node.checkAddress("entries", id, address, request.Term) })
		err := node.call(id, request, nil, response)
		if err == nil {
			locked(func() { node.checkStopped(serverOf(id), request.Term) })
		}
		return err
	}
	locked(func() { node.checkAddress("heartbeat", id, address, request.Term) })
	err := node.call(id, request, nil, response)
	locked(func() {
		if err != nil {
			node.expected["FailedHeartbeatObservation"]++
		} else if node.failing[request] {
			node.expected["ResumedHeartbeatObservation"]++
		}
		node.failing[request] = err != nil
	})
	return err
}

// checkStopped counts an exchange of entries in a term whose leadership the main loop has certainly
// given up. The one that was under way may end, and so may that of an earlier routine for the peer.
func (node *life) checkStopped(peer int, term uint64) {
	if node.leftTerm < term {
		return
	}
	its := &node.links[peer]
	if its.lateTerm != term {
		its.lateTerm = term
		its.lateAppends = 0
	}
	its.lateAppends++
	if its.lateAppends > 2 {
		node.breaks(stopsReplication, "", "keeps sending entries of term %d to server %d after it has stepped down", term, peer)
	}
}

// checkAddress checks the address to which a leader sends a heartbeat, entries or a snapshot.
func (node *life) checkAddress(kind string, id raft.ServerID, address raft.ServerAddress, term uint64) {
	if !node.hasChanges || node.role != raft.Leader || term != node.term || node.waited() <= 0 {
		return
	}
	for _, member := range node.members().Servers {
		if member.ID == id && member.Address != address && !node.hasRemoved(serverOf(id)) {
			node.breaks(updatesAddress, kind, "sends its "+kind+" to %q instead of %q", address, member.Address)
		}
	}
}

// hasRemoved reports whether a leader has removed the peer in its term. The old routine for that
// peer may then still run beside a new one.
func (node *life) hasRemoved(peer int) bool {
	for e := node.tips[node.term]; e != nil && e.term == node.term; e = e.previous {
		if statusOf(peer, e.members) == absent && statusOf(peer, e.previous.members) != absent {
			return true
		}
	}
	return false
}

func (t transport) RequestVote(id raft.ServerID, _ raft.ServerAddress, request *raft.RequestVoteRequest, response *raft.RequestVoteResponse) error {
	return t.node.call(id, request, nil, response)
}

func (t transport) RequestPreVote(id raft.ServerID, _ raft.ServerAddress, request *raft.RequestPreVoteRequest, response *raft.RequestPreVoteResponse) error {
	return t.node.call(id, request, nil, response)
}

func (t transport) TimeoutNow(id raft.ServerID, _ raft.ServerAddress, request *raft.TimeoutNowRequest, response *raft.TimeoutNowResponse) error {
	locked(func() {
		t.node.observe()
		if !t.node.isDown {
			t.node.checkTarget(serverOf(id))
		}
	})
	return t.node.call(id, request, nil, response)
}

func (t transport) InstallSnapshot(id raft.ServerID, address raft.ServerAddress, request *raft.InstallSnapshotRequest, response *raft.InstallSnapshotResponse, data io.Reader) error {
	snapshot, err := io.ReadAll(data)
	if err != nil {
		return err
	}
	locked(func() {
		t.node.checkAddress("snapshot", id, address, request.Term)
		t.node.snapshotsInFlight++
	})
	defer locked(func() { t.node.snapshotsInFlight-- })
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
	to := serverOf(id)
	var asked message
	locked(func() {
		asked = messageOf(request)
		if asked.method == requestVote || asked.method == requestPreVote {
			node.askedAt = time.Now()
		}
		if asked.method == requestPreVote {
			node.preVoteTerm = asked.term
		}
	})
	if asked.method == requestVote && !node.awaitOwnVote(asked.term) {
		return nil
	}
	var delay time.Duration
	locked(func() {
		if node.isFaultFree && asked.method != heartbeat {
			node.sent[to]++
			if node.sent[to] > congestedAfter {
				delay = unit / 4
			}
		}
	})
	node.enter(asked.method, delay, func() {
		showsLog := asked.method == appendEntries || asked.method == installSnapshot
		// The sender has left the request's term. That is a known bug, which only some runs let
		// through.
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
		node.streamOf(to, asked.method).open++
		node.checkSent(sent)
		node.checkPromised(sent)
		if sent.isVote {
			node.recordStep(`"event":"send","sent":`+sent.asRequest(), node.shown)
		}
	})
	if sent == nil {
		time.Sleep(time.Millisecond)
	}
	return sent
}

// checkPromised checks a request against the sender's settings. It then takes the newer fields out
// of the header of an old server.
func (node *life) checkPromised(sent *exchange) {
	address := string(addressOf(node.server))
	header := sent.header()
	deprecated := address
	switch request := sent.request.(type) {
	case *raft.AppendEntriesRequest:
		deprecated = string(request.Leader)
		if len(request.Entries) > node.config.MaxAppendEntries {
			node.breaks(maxAppendEntries, "request", "sends %d entries at once; MaxAppendEntries is %d", len(request.Entries), node.config.MaxAppendEntries)
		}
	case *raft.InstallSnapshotRequest:
		deprecated = string(request.Leader)
	case *raft.RequestVoteRequest:
		deprecated = string(request.Candidate)
	case *raft.RequestPreVoteRequest:
		if node.config.PreVoteDisabled {
			node.breaks(preVoteDisabled, "", "asks for a pre-vote")
		}
	}
	if header.ProtocolVersion != node.config.ProtocolVersion || raft.ServerID(header.ID) != node.config.LocalID || string(header.Addr) != address || deprecated != address {
		node.breaks(namesSender, "", "sends %v with version %d, ID %q, and the addresses %q and %q", sent.method, header.ProtocolVersion, header.ID, header.Addr, deprecated)
	}
	if node.hasOldHeaders() {
		header.ID, header.Addr = nil, nil
	}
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
	timeout := time.NewTimer(node.rpcTimeout * unit)
	select {
	case answer = <-done:
		timeout.Stop()
	case <-timeout.C:
	}
	err := errNoReply
	node.enter("reply to "+sent.method, 0, func() {
		got, isAnswered := answer.(reply)
		its := node.streamOf(sent.to, sent.method)
		if !sent.isPipelined {
			*its = stream{its.open - 1, time.Now(), got.isAccepted && sent.term == node.term}
		} else if !got.isAccepted {
			its.isAccepted = false
		}
		if !isAnswered {
			return
		}
		record("return", `"call":%d`, got.call)
		node.noteReply(sent, got)
		node.recordReply(sent, got)
		if sent.isVote && !got.isAccepted {
			node.remember("refused"+sent.method, "is refused %v by server %d", sent.message, sent.to)
		}
		err = got.sent.Error
		if got.sent.Response != nil {
			reflect.ValueOf(response).Elem().Set(reflect.ValueOf(got.sent.Response).Elem())
		}
		if got.isAccepted && !sent.isVote && sent.term == node.term {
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
			if c.reaches(arrived) && !c.lasting.isCut(arrived.from, arrived.to) && !c.favourite.blocks(arrived) {
				node = c.lives[arrived.to]
			}
		})
		if node == nil {
			return nil
		}
		answer := node.handle(sent)
		locked(func() {
			if c.lasting.isCut(arrived.to, arrived.from) && !c.lasting.sparesReplies {
				answer = nil
			}
		})
		return answer
	}
}
