package main

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// unreadAfter is longer than any pause of the goroutine that reads the replies.
const unreadAfter = unit

// A pipeline is one connection: requests and replies keep their order, and a loss ends it.
type pipeline struct {
	own      *life
	to       raft.ServerID
	inFlight chan *appendFuture
	done     chan raft.AppendFuture
	closed   chan struct{}
	close    func()
	handled  chan bool // gets whether the last request has been handled
	waiting  *exchange // the request that waits for room
}

type appendFuture struct {
	start    time.Time
	request  *raft.AppendEntriesRequest
	response *raft.AppendEntriesResponse
	sent     *exchange
	carried  chan any
	ready    chan struct{}
	err      error
}

func (f *appendFuture) Start() time.Time                      { return f.start }
func (f *appendFuture) Request() *raft.AppendEntriesRequest   { return f.request }
func (f *appendFuture) Response() *raft.AppendEntriesResponse { return f.response }

func (f *appendFuture) Error() error {
	<-f.ready
	return f.err
}

func (t transport) AppendEntriesPipeline(id raft.ServerID, _ raft.ServerAddress) (raft.AppendPipeline, error) {
	t.own.enter(0, func() {})
	buffer := t.own.maxInFlight - 2
	if buffer < 0 {
		return nil, raft.ErrPipelineReplicationNotSupported
	}
	p := &pipeline{
		own: t.own, to: id, closed: make(chan struct{}), handled: make(chan bool, 1),
		inFlight: make(chan *appendFuture, buffer), done: make(chan raft.AppendFuture, buffer),
	}
	p.close = sync.OnceFunc(func() { close(p.closed) })
	p.handled <- true
	go p.receive()
	return p, nil
}

func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.done }

func (p *pipeline) Close() error {
	p.close()
	return nil
}

func (p *pipeline) AppendEntries(request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	sent := p.own.send(p.to, request, nil)
	if sent == nil {
		return nil, errNoReply
	}
	future := &appendFuture{time.Now(), request, response, sent, make(chan any, 1), make(chan struct{}), nil}
	previous, handled := p.handled, make(chan bool, 2)
	p.handled = handled
	go func() {
		p.own.travel(sent, func(arrived flight) (answer any) {
			if <-previous {
				answer = sent.deliverIn(p.own.cluster)(arrived)
			}
			handled <- answer != nil
			return answer
		}, future.carried)
		handled <- false // if it has not arrived
	}()
	locked(func() { p.waiting = sent })
	defer locked(func() { p.waiting = nil })
	select {
	case p.inFlight <- future:
		return future, nil
	case <-p.closed:
		return nil, raft.ErrPipelineShutdown
	}
}

func (p *pipeline) checkBlocked() {
	own := p.own
	if p.waiting != nil && !own.isDown && own.raft.State() == raft.Leader && own.raft.CurrentTerm() == p.waiting.term {
		own.diagnose(progress, "blocked-pipeline", "blocked pipeline",
			"stops replicating to server %d: it waits for room in a pipeline whose replies it does not read", p.waiting.to)
	}
}

// receive hands over the replies. After a failure, the connection is closed, and sending fails.
func (p *pipeline) receive() {
	for {
		select {
		case future := <-p.inFlight:
			future.err = p.own.receive(future.sent, future.carried, future.response)
			close(future.ready)
			unread := time.AfterFunc(unreadAfter, func() { locked(p.checkBlocked) })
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
