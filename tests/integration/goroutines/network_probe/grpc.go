//go:build grpc

package main

// This file runs the scripted Raft over grpc-go; build it with -modfile=grpc.mod. Its types have the
// form that protoc's plugins generate.

import (
	"context"
	"encoding/json"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/encoding/gzip"
)

type Phase int32

func (p Phase) String() string { return map[Phase]string{0: "IDLE", 1: "BUSY"}[p] }

type PbVote struct {
	Term         int64  `protobuf:"varint,1,opt,name=term,proto3"`
	CandidateId  int32  `protobuf:"zigzag32,2,opt,name=candidate_id,proto3"`
	LastLogIndex uint64 `protobuf:"fixed64,3,opt,name=last_log_index,proto3"`
	LastLogTerm  int32  `protobuf:"varint,4,opt,name=last_log_term,proto3"`
}

type PbEntry struct {
	Term    int64  `protobuf:"varint,1,opt,name=term,proto3"`
	Command []byte `protobuf:"bytes,2,opt,name=command,proto3" json:"-"`
}

type PbAppend struct {
	Term         int64      `protobuf:"varint,1,opt,name=term,proto3"`
	PrevLogIndex int64      `protobuf:"varint,2,opt,name=prev_log_index,proto3"`
	PrevLogTerm  int64      `protobuf:"varint,3,opt,name=prev_log_term,proto3"`
	LeaderCommit int64      `protobuf:"varint,4,opt,name=leader_commit,proto3"`
	Entries      []*PbEntry `protobuf:"bytes,5,rep,name=entries,proto3"`
}

type PbOperation struct {
	Key string `protobuf:"bytes,1,opt,name=key,proto3"`
}

type PbReply struct {
	Term    int64            `protobuf:"varint,1,opt,name=term,proto3"`
	Success bool             `protobuf:"varint,2,opt,name=success,proto3"`
	Numbers []int32          `protobuf:"varint,3,rep,packed,name=numbers,proto3"`
	Labels  map[string]int64 `protobuf:"bytes,4,rep,name=labels,proto3" protobuf_key:"bytes,1,opt,name=key,proto3" protobuf_val:"varint,2,opt,name=value,proto3"`
	Phase   Phase            `protobuf:"varint,5,opt,name=phase,proto3,enum=probe.Phase"`
}

type PbRequest struct {
	Body isPbRequest_Body `protobuf_oneof:"body"`
}

type (
	isPbRequest_Body interface{ isPbRequest_Body() }
	PbRequest_Vote   struct {
		Value *PbVote `protobuf:"bytes,1,opt,name=request_vote,proto3,oneof"`
	}
	PbRequest_Append struct {
		Value *PbAppend `protobuf:"bytes,2,opt,name=append_entries,proto3,oneof"`
	}
	PbRequest_Operation struct {
		Value *PbOperation `protobuf:"bytes,3,opt,name=operation,proto3,oneof"`
	}
)

func (*PbRequest_Vote) isPbRequest_Body()      {}
func (*PbRequest_Append) isPbRequest_Body()    {}
func (*PbRequest_Operation) isPbRequest_Body() {}

func (*PbRequest) XXX_OneofWrappers() []any {
	return []any{(*PbRequest_Vote)(nil), (*PbRequest_Append)(nil), (*PbRequest_Operation)(nil)}
}

func (*PbVote) Reset()              {}
func (*PbVote) String() string      { return "" }
func (*PbVote) ProtoMessage()       {}
func (*PbEntry) Reset()             {}
func (*PbEntry) String() string     { return "" }
func (*PbEntry) ProtoMessage()      {}
func (*PbAppend) Reset()            {}
func (*PbAppend) String() string    { return "" }
func (*PbAppend) ProtoMessage()     {}
func (*PbOperation) Reset()         {}
func (*PbOperation) String() string { return "" }
func (*PbOperation) ProtoMessage()  {}
func (*PbReply) Reset()             {}
func (*PbReply) String() string     { return "" }
func (*PbReply) ProtoMessage()      {}
func (*PbRequest) Reset()           {}
func (*PbRequest) String() string   { return "" }
func (*PbRequest) ProtoMessage()    {}

type ElectionServer interface {
	RequestVote(context.Context, *PbVote) (*PbReply, error)
	AppendEntries(context.Context, *PbAppend) (*PbReply, error)
	Append(context.Context, *PbOperation) (*PbReply, error)
	Exchange(grpc.BidiStreamingServer[PbRequest, PbReply]) error
}

// convert copies the fields that two structs have in common.
func convert[To any](from any) *To {
	to := new(To)
	must(0, json.Unmarshal(must(json.Marshal(from)), to))
	return to
}

func toProto(args any) (any, *PbRequest) {
	switch args := args.(type) {
	case VoteArgs:
		m := convert[PbVote](args)
		return m, &PbRequest{&PbRequest_Vote{m}}
	case AppendArgs:
		m := convert[PbAppend](args)
		for i, entry := range args.Entries {
			m.Entries[i].Command = must(json.Marshal(entry.Command))
		}
		return m, &PbRequest{&PbRequest_Append{m}}
	}
	m := convert[PbOperation](args)
	return m, &PbRequest{&PbRequest_Operation{m}}
}

func fromProto(m *PbReply, reply any) {
	switch reply := reply.(type) {
	case *VoteReply:
		reply.VoteGranted = m.Success
	case *AppendReply:
		reply.Success = m.Success
	}
}

func (r *Raft) serveProto(request any) *PbReply {
	reply := &PbReply{Term: 1, Success: true, Numbers: []int32{-1, 300}, Labels: map[string]int64{"b": 0, "a": 1}, Phase: 1}
	switch request.(type) {
	case *PbVote:
		var vote VoteReply
		r.RequestVote(*convert[VoteArgs](request), &vote)
		reply.Success = vote.VoteGranted
	case *PbAppend:
		r.AppendEntries(*convert[AppendArgs](request), new(AppendReply))
	default:
		return &PbReply{}
	}
	return reply
}

func unary[Request any](r *Raft, name string) grpc.MethodDesc {
	return grpc.MethodDesc{MethodName: name, Handler: func(_ any, _ context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
		request := new(Request)
		must(0, decode(request))
		return r.serveProto(request), nil
	}}
}

var exchange = grpc.StreamDesc{StreamName: "Exchange", ServerStreams: true, ClientStreams: true}

func serveGRPC(r *Raft) {
	stream := exchange
	stream.Handler = func(_ any, s grpc.ServerStream) error {
		for {
			var m PbRequest
			must(0, s.RecvMsg(&m))
			switch body := m.Body.(type) {
			case *PbRequest_Vote:
				s.SendMsg(r.serveProto(body.Value))
			case *PbRequest_Append:
				s.SendMsg(r.serveProto(body.Value))
			}
		}
	}
	server := grpc.NewServer()
	server.RegisterService(&grpc.ServiceDesc{
		ServiceName: "probe.Election", HandlerType: (*ElectionServer)(nil), Streams: []grpc.StreamDesc{stream},
		Methods: []grpc.MethodDesc{unary[PbVote](r, "RequestVote"), unary[PbAppend](r, "AppendEntries"), unary[PbOperation](r, "Append")},
	}, nil)
	server.Serve(listener())
}

func init() {
	connect := func(to int) *grpc.ClientConn {
		target := "localhost" + port.FindString(at(to))
		return must(grpc.NewClient(target, grpc.WithTransportCredentials(insecure.NewCredentials())))
	}
	for name, options := range map[string][]grpc.CallOption{"grpc": nil, "grpc-gzip": {grpc.UseCompressor(gzip.Name)}} {
		addProtocol(name, serveGRPC, func(to int) caller {
			client := connect(to)
			return func(method string, args, reply any) error {
				request, _ := toProto(args)
				var answer PbReply
				err := client.Invoke(context.Background(), "/probe.Election/"+method, request, &answer, options...)
				fromProto(&answer, reply)
				return err
			}
		})
	}
	addProtocol("grpc-stream", serveGRPC, func(to int) caller {
		stream := must(connect(to).NewStream(context.Background(), &exchange, "/probe.Election/Exchange"))
		var receiving sync.Mutex
		return func(method string, args, reply any) error {
			_, request := toProto(args)
			if err := stream.SendMsg(request); err != nil || method == "Append" {
				return err
			}
			receiving.Lock()
			defer receiving.Unlock()
			var answer PbReply
			err := stream.RecvMsg(&answer)
			fromProto(&answer, reply)
			return err
		}
	})
}
