// A network in memory that loses and delays messages, and can be partitioned.
package main

import (
	"errors"
	"io"
	"math/rand"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	loss       = 0.05 // the share of the messages that never arrive
	rpcTimeout = 40 * time.Millisecond
)

var (
	errTimeout = errors.New("no reply in time")
	errRefused = errors.New("connection refused")
)

type network struct {
	mutex     sync.Mutex
	endpoints map[raft.ServerAddress]*endpoint
	isolated  raft.ServerAddress // the server that is cut off from all others, if any
}

func newNetwork() *network { return &network{endpoints: map[raft.ServerAddress]*endpoint{}} }

// endpoint is the transport of one server, from its start until it stops.
type endpoint struct {
	raft.Transport // for its address, and for what this network does not do: it connects to nobody
	network        *network
	calls          chan raft.RPC
	closed         chan struct{}
}

func (n *network) connect(address raft.ServerAddress) *endpoint {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	_, unconnected := raft.NewInmemTransport(address)
	n.endpoints[address] = &endpoint{unconnected, n, make(chan raft.RPC), make(chan struct{})}
	return n.endpoints[address]
}

func (n *network) isolate(address raft.ServerAddress) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	n.isolated = address
}

// accepts tells whether a server can be connected to: it is up, or a partition hides that it is not.
func (n *network) accepts(address raft.ServerAddress) bool {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	select {
	case <-n.endpoints[address].closed:
		return address == n.isolated
	default:
		return true
	}
}

// carry delays a message, and returns where it arrives: nil if it is lost.
func (n *network) carry(from, to raft.ServerAddress) *endpoint {
	delay := time.Duration(rand.ExpFloat64() * float64(time.Millisecond))
	if rand.Float64() < 0.02 {
		delay += time.Duration(rand.Int63n(int64(3 * rpcTimeout))) // it may arrive after the timeout
	}
	time.Sleep(delay)
	n.mutex.Lock()
	defer n.mutex.Unlock()
	if rand.Float64() < loss || from == n.isolated || to == n.isolated {
		return nil
	}
	return n.endpoints[to]
}

// deliver carries a request to its destination, and the reply back.
func (n *network) deliver(from, to raft.ServerAddress, request raft.RPC, reply chan<- interface{}) {
	target := n.carry(from, to)
	if target == nil {
		return
	}
	replies := make(chan raft.RPCResponse, 1)
	request.RespChan = replies
	select {
	case target.calls <- request:
	case <-target.closed:
		return
	}
	select {
	case response := <-replies:
		if response.Error == nil && n.carry(to, from) != nil {
			reply <- response.Response
		}
	case <-target.closed:
	}
}

// Consumer returns the channel of the calls that arrive.
func (e *endpoint) Consumer() <-chan raft.RPC { return e.calls }

// call sends a request and waits for its reply, but not for ever.
func (e *endpoint) call(to raft.ServerAddress, request raft.RPC) (interface{}, error) {
	if !e.network.accepts(to) {
		return nil, errRefused
	}
	reply := make(chan interface{}, 1)
	go e.network.deliver(e.LocalAddr(), to, request, reply)
	select {
	case response := <-reply:
		return response, nil
	case <-time.After(rpcTimeout):
		return nil, errTimeout
	}
}

// RequestVote sends a copy, since the caller may reuse its request while the network still has it.
func (e *endpoint) RequestVote(_ raft.ServerID, to raft.ServerAddress,
	request *raft.RequestVoteRequest, reply *raft.RequestVoteResponse) error {
	sent := *request
	response, err := e.call(to, raft.RPC{Command: &sent})
	if err == nil {
		*reply = *response.(*raft.RequestVoteResponse)
	}
	return err
}

// AppendEntries sends a copy, too.
func (e *endpoint) AppendEntries(_ raft.ServerID, to raft.ServerAddress,
	request *raft.AppendEntriesRequest, reply *raft.AppendEntriesResponse) error {
	sent := *request
	response, err := e.call(to, raft.RPC{Command: &sent})
	if err == nil {
		*reply = *response.(*raft.AppendEntriesResponse)
	}
	return err
}

// InstallSnapshot sends a snapshot in one piece.
func (e *endpoint) InstallSnapshot(_ raft.ServerID, to raft.ServerAddress,
	request *raft.InstallSnapshotRequest, reply *raft.InstallSnapshotResponse, data io.Reader) error {
	response, err := e.call(to, raft.RPC{Command: request, Reader: data})
	if err == nil {
		*reply = *response.(*raft.InstallSnapshotResponse)
	}
	return err
}

// AppendEntriesPipeline lets Raft wait for each reply before it sends the next entries.
func (e *endpoint) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// Close cuts the endpoint off. Requests that it has sent may still arrive.
func (e *endpoint) Close() error {
	close(e.closed)
	return nil
}
