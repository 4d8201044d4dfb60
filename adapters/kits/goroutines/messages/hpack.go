//go:build raftref

package messages

import "net/http"

func init() { newHeaderDecoder = http.RaftrefHeaderDecoder }
