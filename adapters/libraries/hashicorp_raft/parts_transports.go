// This file tests the transports that hashicorp/raft ships, InmemTransport and NetworkTransport,
// which the simulated cluster does not use. Server "a" calls server "b", and the timeout is a
// second.
//
// parts.go runs these tests in virtual time, with connections in memory. A partCheck's expect
// reports a broken promise of the library's documentation, and its require ends the test at an
// error.

package main

import (
	"bytes"
	"errors"
	"io"
	"reflect"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const snapshotData = "the state of the machine"

// A responder answers all requests to a transport with the response that it has on their arrival.
type responder struct {
	raft.RPCResponse
	delay            time.Duration
	leavesDataUnread bool
	// request and data are the last that have arrived.
	request any
	data    []byte
}

func respondTo(link raft.Transport) *responder {
	r := &responder{}
	go func() {
		for rpc := range link.Consumer() {
			response := r.RPCResponse
			r.request = rpc.Command
			if rpc.Reader != nil && !r.leavesDataUnread {
				r.data, _ = io.ReadAll(rpc.Reader)
			}
			time.Sleep(r.delay)
			rpc.Respond(response.Response, response.Error)
		}
	}()
	return r
}

// filled returns a message that has a random value other than zero in each field.
func filled[M any]() *M {
	message := new(M)
	fill(reflect.ValueOf(message).Elem())
	return message
}

func fill(value reflect.Value) {
	switch kind := value.Kind(); {
	case !value.CanSet():
	case value.Type() == reflect.TypeFor[time.Time]():
		value.Set(reflect.ValueOf(time.Now().UTC()))
	case value.CanUint():
		value.SetUint(random.Uint64() | 1)
	case value.CanInt(): // the size of a snapshot, or a version
		value.SetInt(int64(len(snapshotData)))
	case kind == reflect.Bool:
		value.SetBool(true)
	case kind == reflect.Pointer:
		value.Set(reflect.New(value.Type().Elem()))
		fill(value.Elem())
	case kind == reflect.Slice:
		value.Set(reflect.MakeSlice(value.Type(), 2, 2))
		fill(value.Index(0))
		fill(value.Index(1))
	case kind == reflect.Struct:
		for i := range value.NumField() {
			fill(value.Field(i))
		}
	}
}

// A roundTrip makes one call, and reports whether the request and the response have arrived unchanged.
type roundTrip func(to raft.ServerAddress) (isIntact bool, err error)

func roundTripOf[Q, R any](peer *responder, call func(raft.ServerID, raft.ServerAddress, *Q, *R) error) roundTrip {
	return func(to raft.ServerAddress) (bool, error) {
		request := filled[Q]()
		response := filled[R]()
		got := new(R)
		peer.Response = response
		err := call("id", to, request, got)
		return asJSON(peer.request) == asJSON(request) && asJSON(got) == asJSON(response), err
	}
}

// roundTrips returns a roundTrip for each kind of request.
func roundTrips(link raft.Transport, peer *responder) map[string]roundTrip {
	return map[string]roundTrip{
		appendEntries:  roundTripOf(peer, link.AppendEntries),
		requestVote:    roundTripOf(peer, link.RequestVote),
		requestPreVote: roundTripOf(peer, link.(raft.WithPreVote).RequestPreVote),
		timeoutNow:     roundTripOf(peer, link.TimeoutNow),
		installSnapshot: roundTripOf(peer, func(id raft.ServerID, to raft.ServerAddress, request *raft.InstallSnapshotRequest, response *raft.InstallSnapshotResponse) error {
			return link.InstallSnapshot(id, to, request, response, strings.NewReader(snapshotData))
		}),
	}
}

func (trip roundTrip) succeeds(to raft.ServerAddress) bool {
	isIntact, err := trip(to)
	return isIntact && err == nil
}

// atOnce makes count calls at the same time, and awaits them.
func (trip roundTrip) atOnce(count int, to raft.ServerAddress) {
	var group sync.WaitGroup
	for range count {
		group.Go(func() { _, _ = trip(to) })
	}
	group.Wait()
}

// checkTransport checks what all transports promise. Nobody takes the requests to the address "deaf".
func checkTransport(p partCheck, link raft.Transport, peer *responder) {
	p.expect(link.LocalAddr() == "a" && link.DecodePeer(link.EncodePeer("id", "b")) == "b", "address", "alters an address")
	trips := roundTrips(link, peer)
	for method, trip := range trips {
		p.expect(trip.succeeds("b"), "exchange", "loses or alters %v or its response", method)
		_, err := trip("unknown")
		p.expect(err != nil, "unknown-peer", "completes %v to an unknown address", method)
		peer.Error = errors.New("100%d full")
		peer.leavesDataUnread = true
		_, err = trip("b")
		p.expect(err != nil, "error", "drops the error in the response to %v", method)
		partCheck{p.node, reportsErrors, p.part}.expect(err == nil || strings.Contains(err.Error(), peer.Error.Error()), "text", "returns %v from %v, instead of %q", err, method, peer.Error)
		peer.Error = nil
		peer.leavesDataUnread = false
		time.Sleep(2 * time.Second) // any deadline of the last call has passed
		p.expect(trip.succeeds("b"), "after-error", "loses or alters %v after an error and a rest", method)
		peer.delay = 30 * time.Second
		_, err = trip("b")
		p.expect(err != nil, "timeout", "waits %v for the response to %v", peer.delay, method)
		time.Sleep(peer.delay)
		peer.delay = 0
		p.expect(trip.succeeds("b"), "after-timeout", "loses or alters %v after a late response", method)
	}
	p.expect(string(peer.data) == snapshotData, "snapshot", "delivers %q for the snapshot %q", peer.data, snapshotData)
	p.expect(endsWithin(time.Minute, func() { trips[appendEntries].atOnce(20, "deaf") }), "full-queue", "waits for ever for a peer that takes no requests")
	checkPipeline(p, link, peer)
}

func checkPipeline(p partCheck, link raft.Transport, peer *responder) {
	pipe, err := link.AppendEntriesPipeline("id", "b")
	p.require("AppendEntriesPipeline", err)
	send := func() (raft.AppendFuture, error) {
		return pipe.AppendEntries(filled[raft.AppendEntriesRequest](), &raft.AppendEntriesResponse{})
	}
	sent := make(chan raft.AppendFuture, 8)
	peer.Response = filled[raft.AppendEntriesResponse]()
	go func() {
		defer close(sent)
		for range cap(sent) {
			time.Sleep(time.Duration(pick(0, 0, 2)) * time.Second)
			future, err := send()
			p.require("AppendPipeline.AppendEntries", err)
			sent <- future
		}
	}()
	for future := range sent {
		done := <-pipe.Consumer()
		isIntact := done.Error() == nil && asJSON(done.Request()) == asJSON(future.Request()) && asJSON(done.Response()) == asJSON(peer.Response)
		p.expect(isIntact, "pipeline", "loses, alters or reorders the responses of a pipeline")
	}
	peer.delay = 30 * time.Second
	_, err = send()
	p.expect(err != nil || (<-pipe.Consumer()).Error() != nil, "pipeline-timeout", "waits %v for a response in a pipeline", peer.delay)
	time.Sleep(peer.delay)
	peer.delay = 0
	p.require("AppendPipeline.Close", pipe.Close())
	for range 8 {
		_, err = send()
		p.expect(err != nil, "closed-pipeline", "takes a request for a closed pipeline")
	}
	p.expect(roundTripOf(peer, link.AppendEntries).succeeds("b"), "after-pipeline", "loses or alters a request after a pipeline has failed")
	pipe, err = link.AppendEntriesPipeline("id", "b")
	p.require("AppendEntriesPipeline", err)
	time.AfterFunc(time.Second/2, func() { _, _ = pipe.Close(), pipe.Close() })
	p.expect(endsWithin(time.Minute, func() {
		for count := 0; count < 200 && err == nil; count++ {
			_, err = send()
		}
	}), "full-pipeline", "keeps waiting for room in a closed pipeline")
}

func checkInmemTransport(p partCheck) {
	_, link := raft.NewInmemTransportWithTimeout("a", time.Second)
	_, other := raft.NewInmemTransport("b")
	link.Connect(raft.NewInmemTransport("deaf"))
	link.Connect("b", other)
	peer := respondTo(other)
	checkTransport(p, link, peer)
	for _, disconnect := range []func(){func() { link.Disconnect("b") }, link.DisconnectAll, func() { _ = link.Close() }} {
		link.Connect("b", other)
		pipe, err := link.AppendEntriesPipeline("id", "b")
		p.require("AppendEntriesPipeline", err)
		disconnect()
		_, err = pipe.AppendEntries(&raft.AppendEntriesRequest{}, &raft.AppendEntriesResponse{})
		p.expect(err != nil && !roundTripOf(peer, link.AppendEntries).succeeds("b"), "disconnect", "reaches a disconnected peer")
	}
}

// A networkPair is the NetworkTransports of "a" and "b".
type networkPair struct {
	link, other       *raft.NetworkTransport
	layer, otherLayer *streamLayer
	peer              *responder
	trips             map[string]roundTrip
}

func newNetworkPair(config raft.NetworkTransportConfig) (n networkPair) {
	layers := streamLayers{}
	n.link, n.layer = layers.listen("a", config)
	n.other, n.otherLayer = layers.listen("b", raft.NetworkTransportConfig{})
	n.peer = respondTo(n.other)
	n.trips = roundTrips(n.link, n.peer)
	return n
}

func checkNetworkTransport(p partCheck) {
	n := newNetworkPair(raft.NetworkTransportConfig{MaxPool: int(pick(0, 2, 2)), MaxRPCsInFlight: int(pick(0, 2, 8))})
	n.layer.peers.listen("deaf", raft.NetworkTransportConfig{})
	checkTransport(p, n.link, n.peer)
	p.expect(n.layer.open <= 4, "failed-connections", "keeps %d connections after failed calls", n.layer.open)
	n.link.CloseStreams()
	for range 20 {
		// Each nil makes one Accept fail.
		n.otherLayer.arrivals <- nil
	}
	time.Sleep(time.Microsecond)
	p.expect(len(n.otherLayer.arrivals) > 0, "accept-loop", "repeats a failing Accept without a pause")
	time.Sleep(2 * time.Minute)
	p.expect(n.trips[requestVote].succeeds("b"), "accept", "takes no connection after errors of Accept")
}

// checkFastPath checks that heartbeats go to their handler, and nothing else does.
func checkFastPath(p partCheck) {
	n := newNetworkPair(raft.NetworkTransportConfig{MaxPool: 1})
	isFast := false
	n.peer.Response = &raft.AppendEntriesResponse{}
	n.other.SetHeartbeatHandler(func(rpc raft.RPC) {
		isFast = true
		rpc.Respond(n.peer.Response, nil)
	})
	for _, request := range []raft.AppendEntriesRequest{{}, {LeaderCommitIndex: 1}, {PrevLogEntry: 1, PrevLogTerm: 1}, {Entries: []*raft.Log{{Index: 1}}}} {
		for _, names := range [][2][]byte{{[]byte("a"), nil}, {nil, []byte("a")}} { // a new sender, and an old one
			isFast = false
			request.Term = 1
			request.Addr = names[0]
			request.Leader = names[1]
			p.require(appendEntries, n.link.AppendEntries("id", "b", &request, &raft.AppendEntriesResponse{}))
			p.expect(isFast == (appendOf(request).method == heartbeat), "fast-path", "passes %v to the wrong handler", appendOf(request))
		}
	}
}

// addresses is a raft.ServerAddressProvider.
type addresses map[raft.ServerID]raft.ServerAddress

func (known addresses) ServerAddr(id raft.ServerID) (raft.ServerAddress, error) {
	if known[id] == "" {
		return "", errNotFound
	}
	return known[id], nil
}

func checkTransportSettings(p partCheck) {
	provider := addresses{}
	config := raft.NetworkTransportConfig{MaxPool: 1, ServerAddressProvider: provider, MaxRPCsInFlight: int(pick(1, 2, 5)), MsgpackUseNewTimeFormat: chance(0.5)}
	n := newNetworkPair(config)
	p.expect(n.trips[appendEntries].succeeds("b"), "fallback-address", "does not use the given address if its provider has none")
	oldFormat, _ := time.Now().UTC().MarshalBinary()
	p.expect(bytes.Contains(n.layer.written, oldFormat) != config.MsgpackUseNewTimeFormat, "time-format", "ignores MsgpackUseNewTimeFormat")
	provider["id"] = "b"
	for method, trip := range n.trips {
		p.expect(trip.succeeds("outdated"), "provided-address", "ignores the provided address for %v", method)
	}
	n.link.TimeoutScale = 1
	n.peer.delay = 5 * time.Second
	p.expect(n.trips[installSnapshot].succeeds("b"), "timeout-scale", "gives a large snapshot no more time")
	pipe, err := n.link.AppendEntriesPipeline("id", "outdated")
	if config.MaxRPCsInFlight == 1 {
		p.expect(errors.Is(err, raft.ErrPipelineReplicationNotSupported), "no-pipeline", "opens a pipeline, although MaxRPCsInFlight is 1")
		return
	}
	p.require("AppendEntriesPipeline", err)
	defer pipe.Close()
	sent := 0
	endsWithin(time.Second/2, func() {
		for ; err == nil && sent < 200; sent++ {
			_, err = pipe.AppendEntries(&raft.AppendEntriesRequest{}, &raft.AppendEntriesResponse{})
		}
	})
	p.expect(sent <= config.MaxRPCsInFlight, "in-flight", "has %d requests in flight; MaxRPCsInFlight is %d", sent, config.MaxRPCsInFlight)
}

func checkConnections(p partCheck) {
	n := newNetworkPair(raft.NetworkTransportConfig{MaxPool: 2})
	trip := n.trips[appendEntries]
	expectOpen := func(most int, clause, after string) {
		time.Sleep(time.Second)
		open := max(n.layer.open, n.otherLayer.open)
		p.expect(open <= most, clause, "keeps %d connections after "+after, open)
	}
	n.peer.delay = time.Millisecond
	n.trips[installSnapshot].atOnce(1, "b")
	expectOpen(0, "snapshot", "a snapshot")
	trip.atOnce(4, "b")
	expectOpen(2, "pool", "four calls; MaxPool is 2")
	dials := n.layer.dials
	trip.atOnce(2, "b")
	p.expect(n.layer.dials == dials, "reuse", "does not use its pooled connections")
	n.link.CloseStreams()
	expectOpen(0, "CloseStreams", "CloseStreams")
	trip.atOnce(1, "b")
	n.other.CloseStreams()
	p.expect(!trip.succeeds("b") || !trip.succeeds("b") || n.layer.dials > dials+1, "incoming", "keeps serving a connection after CloseStreams")
	p.expect(trip.succeeds("b"), "reconnect", "does not connect again after CloseStreams")
	p.require("Close", n.link.Close(), n.link.Close())
	p.expect(n.link.IsShutdown() && n.layer.peers["a"] == nil, "listener", "keeps its listener after Close")
	expectOpen(0, "Close", "Close")
}
