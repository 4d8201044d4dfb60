// This file is the receiving side of the network of a simulated cluster of hashicorp/raft
// (main.go). It passes arriving requests to the library, and records and checks its replies.
//
// A life is one server from a start to its next crash. The simulation observes it whenever the
// library calls a store, the transport or the logger. No goroutine waits on the channel of a reply.
// Instead, each observation looks into the channels, and so knows exactly which request the
// library's main loop is handling. A fast heartbeat bypasses that loop, as in NetworkTransport.

package main

import (
	"bytes"
	"io"
	"runtime"
	"testing/iotest"
	"time"

	"github.com/hashicorp/raft"
)

// maxQueued is the number of requests that may wait for a main loop. Further ones are lost.
const maxQueued = 256

// A delivery is a request that has arrived.
type delivery struct {
	*exchange
	call          int64 // its number in the recording
	responses     chan raft.RPCResponse
	answer        chan reply
	data          *bytes.Reader // of a snapshot
	stored        *snapshot     // the snapshot that the server has stored for it
	arrived       time.Time
	takenAt       time.Time
	failures      int                // of the server, at that time
	leader        raft.ServerAddress // whom the server has named then
	isUnsupported bool               // it has arrived with a version that the server must refuse
	// isOvertaken: a fast heartbeat and the main loop have worked at once, so the reply may be of an
	// earlier state.
	isOvertaken bool
}

// inbox holds the requests to a life.
type inbox struct {
	requests    chan raft.RPC
	queued      []*delivery // those that were last seen in requests
	handling    *delivery   // the one that the main loop has taken
	onHeartbeat func(raft.RPC)
	// termRaisers counts the running heartbeat handlers that raise the server's term.
	// callsDuringRaise counts its calls to the harness since the latest of them began.
	termRaisers, callsDuringRaise int
}

// An unknownCommand is a RequestPreVote as it looks to a release without pre-votes.
type unknownCommand struct{ raft.WithRPCHeader }

// handle passes a request to the library. It returns the reply, or nil if the server stops first.
func (node *life) handle(sent *exchange) any {
	mu.Lock()
	node.observe()
	if len(node.queued) >= maxQueued {
		mu.Unlock()
		return nil
	}
	request, rpc := node.arrive(sent)
	isFast := sent.method == heartbeat && node.hasFastPath && node.onHeartbeat != nil
	// Most runs queue a heartbeat that could race with the main loop, since that race is a known
	// bug.
	if node.avoidsKnownBugs && !node.isStopping && (sent.term > node.term || node.role != raft.Follower || node.delayed > 0 && !node.lasting.hangs) {
		isFast = false
	}
	if !isFast {
		node.queued = append(node.queued, request)
		node.requests <- rpc
	}
	mu.Unlock()
	if isFast {
		node.handleConcurrently(request, rpc)
	} else {
		runtime.Gosched() // mostly enough for the reply, and much cheaper than a timer
		locked(func() {
			node.observe()
			node.observeSoon()
		})
	}
	select {
	case answer := <-request.answer:
		if sent.method != timeoutNow && sent.method != requestPreVote {
			locked(func() { node.injectAfterReply(sent.flight, answer.isAccepted) })
		}
		return answer
	case <-node.gone:
		return nil
	}
}

// arrive records the arrival of a request, and returns it in the harness's form and the library's.
func (node *life) arrive(sent *exchange) (*delivery, raft.RPC) {
	lastCall++
	request := &delivery{
		exchange: sent, call: lastCall, arrived: time.Now(), takenAt: time.Now(),
		responses: make(chan raft.RPCResponse, 1), answer: make(chan reply, 1),
	}
	rpc := raft.RPC{Command: sent.request, RespChan: request.responses}
	record("deliver", `"id":%d,"call":%d,"life":%d`, sent.id, request.call, node.number)
	if sent.method != requestPreVote {
		node.seenTerm = max(node.seenTerm, sent.term)
	}
	switch command := sent.request.(type) {
	case *raft.TimeoutNowRequest:
		node.timeoutNows++
	case *raft.AppendEntriesRequest:
		for _, log := range command.Entries {
			node.received[positionOf(log)] = true
		}
	case *raft.RequestPreVoteRequest:
		if node.isOld() {
			rpc.Command = unknownCommand{command}
		}
	case *raft.InstallSnapshotRequest:
		request.data = bytes.NewReader(sent.snapshot)
		rpc.Reader = request.data
		if chance(node.loss) { // the connection breaks halfway
			request.data.Reset(sent.snapshot[:len(sent.snapshot)/2])
			if chance(0.5) {
				rpc.Reader = io.MultiReader(request.data, iotest.ErrReader(errNoReply))
			}
		}
	}
	// Now and then a request gets a version that is too new or too old, which must be refused.
	if sent.method != heartbeat && sent.method != timeoutNow && chance(node.loss/20) {
		request.isUnsupported = true
		if snapshot, isSnapshot := sent.request.(*raft.InstallSnapshotRequest); isSnapshot {
			snapshot.SnapshotVersion = raft.SnapshotVersionMax + 1
		} else {
			sent.header().ProtocolVersion = raft.ProtocolVersion(pick(raft.ProtocolVersionMax+1, float64(node.config.ProtocolVersion-2)))
		}
	}
	if !node.isFaultFree && node.role == raft.Leader && sent.term > node.term && chance(0.5) {
		node.serve(1) // calls race with the end of its term
	}
	return request, rpc
}

// observeSoon looks for replies again once all goroutines are blocked.
func (node *life) observeSoon() {
	if node.handling != nil || len(node.queued) > 0 {
		time.AfterFunc(time.Nanosecond, func() { locked(node.observe) })
	}
}

// followRequests notes which requests the main loop has answered and taken.
func (node *life) followRequests() {
	for {
		if request := node.handling; request != nil {
			commit := node.raft.CommitIndex()
			// The follower has just committed entries beyond those of the request, which marks a
			// known bug.
			if request.method == appendEntries && node.role != raft.Leader && max(node.commitIndex, node.shown.commit, request.last.index) < commit && commit <= node.disk.end().index {
				noteCondition("commit beyond a request")
			}
			if len(request.responses) == 0 {
				return
			}
			node.finish(request)
			node.handling = nil
		}
		// The channel still has all queued requests, so the main loop has taken none.
		if len(node.requests) == len(node.queued) {
			node.recordChange()
			return
		}
		request := node.queued[0]
		if request.method == timeoutNow {
			node.timeoutNow = request.asRequest()
		} else if len(request.responses) == 0 {
			node.recordChange()
		}
		node.handling = request
		node.queued = node.queued[1:]
		request.takenAt = time.Now()
		request.failures = node.failures
		request.leader = node.raft.Leader()
		node.noteLeader(request)
	}
}

func (node *life) noteLeader(request *delivery) {
	if !request.isVote && request.method != timeoutNow {
		node.leaderOf[request.term] = request.from
	}
}

// finish records and checks the library's reply, and passes it on to the network.
func (node *life) finish(request *delivery) {
	response := <-request.responses
	answer := reply{call: request.call, RPCResponse: response, sent: response}
	if term, isAccepted := outcomeOf(response); isAccepted && !request.isVote {
		node.adoptLeftovers(request.last.index)
	} else if !isAccepted && term < request.term && node.failedTerm >= request.term {
		// It could not store the request's term, so the checks take its refusal for an error.
		response.Error, answer.Error = errDisk, errDisk
	}
	if request.method == requestPreVote && node.isOld() && !request.isUnsupported {
		// The library counts this error as a grant, so that a cluster of mixed releases works.
		answer.RPCResponse = raft.RPCResponse{Response: &raft.RequestPreVoteResponse{Term: request.term, Granted: true}}
		answer.isAccepted = true
		record("handled", `"call":%d,"uncertain":true,"v":%s`, request.call, request.replyFields(answer.RPCResponse))
		request.answer <- answer
		return
	}
	_, answer.isAccepted = outcomeOf(response)
	record("handled", `"call":%d,"v":%s`, request.call, request.replyFields(response))
	node.rememberReply(request.exchange, answer.isAccepted)
	if request.isSnapshot && answer.isAccepted {
		node.disk.use(request.stored, true)
		node.checkInstalled(request.last)
	}
	if request.isSnapshot && request.data.Len() > 0 {
		node.breaks(drainsSnapshot, "", "answers InstallSnapshot with %d bytes unread", request.data.Len())
	}
	if request.isUnsupported && response.Error == nil {
		node.breaks(reportsErrors, "version", "answers %v of an unsupported version without an error", request.method)
	} else if node.handling == request && !answer.isAccepted && response.Error == nil && request.method != timeoutNow {
		node.checkRefused(request)
	}
	if request.method == requestVote && response.Error == nil {
		node.expected["RequestVoteRequest"]++
	}
	node.noteContact(request, answer.isAccepted)
	if node.handling == request || node.handling == nil && !request.isOvertaken {
		node.recordAnswer(request, response)
	}
	request.answer <- answer
}

// handleConcurrently runs the library's heartbeat handler on this goroutine, beside the server's
// main loop, and notes if the two may race.
func (node *life) handleConcurrently(request *delivery, rpc raft.RPC) {
	raises := 0
	isShutDown := false
	locked(func() {
		isShutDown = node.isStopping
		if !isShutDown && (request.term >= node.term && node.role != raft.Follower || request.term > node.term && node.delayed > 0) {
			noteCondition("concurrent heartbeat")
			// The main loop notices its new role only when its next timer fires.
			node.disturb(2 * node.highest.ElectionTimeout)
		}
		node.noteLeader(request)
		if request.term > node.term && !isShutDown {
			raises = 1
			node.callsDuringRaise = 0
			node.termSources[request.term] = request.asRequest()
		}
		node.termRaisers += raises
	})
	node.labelled(func() { node.onHeartbeat(rpc) })
	locked(func() {
		node.termRaisers -= raises
		node.observe()
		if len(request.responses) > 0 && !node.isDown {
			request.isOvertaken = time.Since(request.arrived) > 0
			node.finish(request)
			if isShutDown && !node.contactAt.Before(request.arrived) {
				node.breaksAlways(shutdownIgnores, "", "accepts %v that arrives after Shutdown", request.message)
			}
		}
	})
}
