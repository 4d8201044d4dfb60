//go:build raftref

// This file gives grpc.go a decoder for HTTP/2 headers. The standard library has one, but only
// raft-ref's overlay of that library exports it.

package messages

import "net/http"

func init() { newHeaderDecoder = http.RaftrefHeaderDecoder }
