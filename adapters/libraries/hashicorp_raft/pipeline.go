// This file implements raft.AppendPipeline, by which a leader of hashicorp/raft sends AppendEntries
// without awaiting each reply, on the network of a simulated cluster (main.go). It also detects a
// leader that deadlocks on a full pipeline.
//
// A life is one server from a start to its next crash, and an exchange is one of its requests. The
// life's send, travel and receive carry a request as they do without a pipeline.

package main

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// A pipeline is one connection: requests and replies keep their order, and a loss ends it.
type pipeline struct {
	node     *life
	to       raft.ServerID
	inFlight chan *appendFuture
	done     chan raft.AppendFuture
	closed   chan struct{}
	close    func()
	handled  chan bool // gets whether the last request has been handled
	waiting  *exchange // the request that waits for room
}

// An appendFuture is a request in a pipeline, with its eventual reply.
type appendFuture struct {
	start    time.Time
	request  *raft.AppendEntriesRequest
	response *raft.AppendEntriesResponse
	sent     *exchange
	carried  chan any      // gets the reply from the network, or nil for a loss
	ready    chan struct{} // closed once response and err are set
	err      error
}

func (f *appendFuture) Start() time.Time                      { return f.start }
func (f *appendFuture) Request() *raft.AppendEntriesRequest   { return f.request }
func (f *appendFuture) Response() *raft.AppendEntriesResponse { return f.response }

func (f *appendFuture) Error() error {
	<-f.ready
	return f.err
}

// AppendEntriesPipeline opens a pipeline to a server, if this run uses pipelines.
func (t transport) AppendEntriesPipeline(id raft.ServerID, _ raft.ServerAddress) (raft.AppendPipeline, error) {
	var isRefused bool
	t.node.enter("AppendEntriesPipeline", 0, func() { isRefused = chance(t.node.loss) })
	// As in NetworkTransport, two requests are in flight even with channels that have no buffer.
	buffer := t.node.maxInFlight - 2
	if buffer < 0 {
		return nil, raft.ErrPipelineReplicationNotSupported
	} else if isRefused {
		return nil, errNoReply
	}
	p := &pipeline{
		node: t.node, to: id, closed: make(chan struct{}), handled: make(chan bool, 1),
		inFlight: make(chan *appendFuture, buffer), done: make(chan raft.AppendFuture, buffer),
	}
	p.close = sync.OnceFunc(func() { close(p.closed) })
	p.handled <- true
	locked(func() { t.node.pipelines[p] = true })
	go p.receive()
	return p, nil
}

func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.done }

func (p *pipeline) Close() error {
	locked(func() { delete(p.node.pipelines, p) })
	p.close()
	return nil
}

// AppendEntries sends a request, and blocks while the pipeline is full. The request is delivered
// only after the previous request has been handled.
func (p *pipeline) AppendEntries(request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	sent := p.node.send(p.to, request, nil)
	if sent == nil {
		return nil, errNoReply
	}
	future := &appendFuture{time.Now(), request, response, sent, make(chan any, 1), make(chan struct{}), nil}
	previous := p.handled
	handled := make(chan bool, 2)
	p.handled = handled
	go func() {
		p.node.travel(sent, func(arrived flight) (answer any) {
			if <-previous {
				answer = sent.deliverIn(p.node.cluster)(arrived)
			}
			handled <- answer != nil
			return answer
		}, future.carried)
		handled <- false // if it has not arrived
	}()
	locked(func() {
		p.waiting = sent
		// The library may never await this reply, so the request counts as open only while it waits here.
		sent.isPipelined = true
	})
	defer locked(func() {
		its := p.node.streamOf(sent.to, sent.method)
		p.waiting = nil
		its.open = its.open - 1
		its.endedAt = time.Now()
	})
	select {
	case p.inFlight <- future:
		return future, nil
	case <-p.closed:
		return nil, raft.ErrPipelineShutdown
	}
}

// checkBlocked reports a leader that waits for room in the pipeline. It is called when a reply has
// stayed unread, so that no room can come.
func (p *pipeline) checkBlocked() {
	node := p.node
	if p.waiting != nil {
		node.blocked = p
	}
	if p.waiting != nil && !node.isDown && node.raft.State() == raft.Leader && node.raft.CurrentTerm() == p.waiting.term {
		p.reportBlocked()
	}
}

func (p *pipeline) reportBlocked() {
	p.node.reportSymptom(progress, "blocked-pipeline", "blocked pipeline",
		"stops replicating to server %d: it waits for room in a pipeline whose replies it does not read", p.waiting.to)
}

// receive passes the replies to the library in order. After a loss, it closes the pipeline.
func (p *pipeline) receive() {
	for {
		select {
		case future := <-p.inFlight:
			future.err = p.node.receive(future.sent, future.carried, future.response)
			close(future.ready)
			// The library takes even a failure in a pipeline for a sign of life.
			locked(func() { p.node.links[future.sent.to].heardAt = time.Now() })
			unread := time.AfterFunc(unit, func() { locked(p.checkBlocked) })
			select {
			case p.done <- future:
			case <-p.closed:
			}
			unread.Stop()
			if future.err == errNoReply {
				p.close()
				return
			}
		case <-p.closed:
			return
		}
	}
}
