// The transport of a server, wrapped: a message becomes a line before it leaves, and when it arrives.
//
// Raft sends from one goroutine for each follower and each vote, while its main goroutine goes on.
// So the line of a message may come after those of later steps.
package main

import (
	"io"

	"github.com/hashicorp/raft"
)

// transport wraps any transport.
type transport struct {
	raft.Transport
	observer *observer
	calls    chan raft.RPC // of other servers, for Raft
	closed   chan struct{}
	done     chan struct{} // closed when the last call is served
}

func newTransport(inner raft.Transport, o *observer) *transport {
	t := &transport{inner, o, make(chan raft.RPC), make(chan struct{}), make(chan struct{})}
	go t.serve()
	return t
}

// Consumer returns the channel from which Raft takes the calls of other servers.
func (t *transport) Consumer() <-chan raft.RPC { return t.calls }

// serve passes calls to Raft, and its replies back. Raft, too, handles one at a time.
func (t *transport) serve() {
	defer close(t.done)
	for {
		select {
		case call := <-t.Transport.Consumer():
			t.handle(call)
		case <-t.closed:
			return
		}
	}
}

func (t *transport) handle(call raft.RPC) {
	snapshot, isSnapshot := call.Command.(*raft.InstallSnapshotRequest)
	if isSnapshot && !oldSnapshots && snapshot.LastLogIndex < t.observer.now().Log.From {
		call.Respond(nil, errTimeout) // it is lost
		return
	}
	request := describe(call.Command, t.LocalAddr())
	t.observer.receives(request)
	replies := make(chan raft.RPCResponse, 1)
	select {
	case t.calls <- raft.RPC{Command: call.Command, Reader: call.Reader, RespChan: replies}:
	case <-t.closed:
		return
	}
	reply := <-replies
	switch r := reply.Response.(type) {
	case *raft.RequestVoteResponse:
		r.Granted = r.Granted || bug == freeVotes
	case *raft.AppendEntriesResponse:
		r.Success = r.Success || bug == falseAcks
	}
	if reply.Error == nil {
		t.observer.sends(describeReply(request, call.Command, reply.Response))
	}
	call.RespChan <- reply
}

// Close ends the lines of this transport. Raft calls it when it has stopped.
func (t *transport) Close() error {
	close(t.closed)
	<-t.done
	return t.Transport.(raft.WithClose).Close()
}

// RequestVote asks another server for its vote.
func (t *transport) RequestVote(id raft.ServerID, to raft.ServerAddress,
	request *raft.RequestVoteRequest, reply *raft.RequestVoteResponse) error {
	return t.call(to, request, reply, func() error {
		return t.Transport.RequestVote(id, to, request, reply)
	})
}

// AppendEntries sends entries, or a heartbeat.
func (t *transport) AppendEntries(id raft.ServerID, to raft.ServerAddress,
	request *raft.AppendEntriesRequest, reply *raft.AppendEntriesResponse) error {
	if bug == earlyCommits {
		request.LeaderCommitIndex = request.PrevLogEntry + uint64(len(request.Entries))
	}
	return t.call(to, request, reply, func() error {
		return t.Transport.AppendEntries(id, to, request, reply)
	})
}

// InstallSnapshot sends a snapshot.
func (t *transport) InstallSnapshot(id raft.ServerID, to raft.ServerAddress,
	request *raft.InstallSnapshotRequest, reply *raft.InstallSnapshotResponse, data io.Reader) error {
	return t.call(to, request, reply, func() error {
		return t.Transport.InstallSnapshot(id, to, request, reply, data)
	})
}

func (t *transport) call(to raft.ServerAddress, request, reply interface{}, send func() error) error {
	sent := describe(request, to)
	t.observer.sends(sent)
	if err := send(); err != nil {
		return err // no reply has arrived
	}
	t.observer.receives(describeReply(sent, request, reply))
	return nil
}
