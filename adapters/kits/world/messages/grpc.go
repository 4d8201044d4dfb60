// This file finds the gRPC messages in the bytes of one connection between two Raft servers. It splits
// them into HTTP/2 frames, joins the frames of each call, and decodes its messages by protobuf.go.
// stream.go calls readHTTP2 once it has recognised the protocol.

package messages

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"io"
	"strings"
)

// The frame types and flags of HTTP/2 (RFC 9113, section 6).
const (
	frameData         = 0
	frameHeaders      = 1
	frameReset        = 3
	frameSettings     = 4
	frameContinuation = 9

	flagEndStream  = 0x01
	flagEndHeaders = 0x04
	flagPadded     = 0x08
	flagPriority   = 0x20

	frameHeaderSize = 9
	clientPreface   = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
	// grpcHeaderSize is that of the flag for compression and the length, which precede each message.
	grpcHeaderSize = 5
)

// newHeaderDecoder returns a decoder of HPACK. It is nil without the overlay.
var newHeaderDecoder func() func(block []byte) (map[string]string, error)

// A grpcCall is a unary call or a stream of gRPC.
type grpcCall struct {
	name     string
	method   *method // nil if its types are unknown
	isProto  bool
	partial  map[*side][]byte
	call     *call
	backlogs backlogs
}

func (m *method) message(isRequest bool) int {
	if isRequest {
		return m.Request
	}
	return m.Reply
}

// grpcName turns /package.Service/Method into Service.Method.
func grpcName(route string) string {
	return strings.ReplaceAll(strings.TrimPrefix(route[strings.LastIndex(route, ".")+1:], "/"), "/", ".")
}

func (r *Recorder) method(route string) *method {
	service, name, _ := strings.Cut(grpcName(route), ".")
	return r.schema.Methods[methodKey(service, name)]
}

// startsWithSettings reports whether a server begins to speak HTTP/2.
// It then sends a SETTINGS frame on stream 0, whose length is a multiple of 6.
func (w *side) startsWithSettings() bool {
	if start, _ := w.in.Peek(4); start[0] != 0 || start[1] != 0 || start[2]%6 != 0 || start[3] != frameSettings {
		return false
	}
	start, err := w.in.Peek(frameHeaderSize)
	return err == nil && binary.BigEndian.Uint32(start[5:]) == 0
}

func (w *side) readHTTP2() {
	require(newHeaderDecoder != nil)
	if w.isDialer {
		require(string(readBytes(w.in, uint64(len(clientPreface)))) == clientPreface)
	}
	decodeHeaders := newHeaderDecoder()
	var block []byte
	for {
		// A frame begins with three bytes of length, its type, its flags, and four bytes of stream
		// id.
		header := readBytes(w.in, frameHeaderSize)
		kind, flags, id := header[3], header[4], binary.BigEndian.Uint32(header[5:])
		payload := readBytes(w.in, uint64(binary.BigEndian.Uint32(header)>>8))
		if (kind == frameData || kind == frameHeaders) && flags&flagPadded != 0 {
			require(len(payload) > 0 && int(payload[0]) < len(payload))
			payload = payload[1 : len(payload)-int(payload[0])]
		}
		if kind == frameHeaders && flags&flagPriority != 0 {
			require(len(payload) >= 5)
			payload = payload[5:]
		}
		switch c := w.grpcCalls[id]; {
		case kind == frameData && c != nil:
			w.grpcData(c, payload)
		case !w.isDialer:
			// A call that its client has cancelled may still be answered, so only the server ends it.
			if kind == frameReset || kind == frameHeaders && flags&flagEndStream != 0 {
				delete(w.grpcCalls, id)
			}
		case kind == frameHeaders || kind == frameContinuation:
			if block = append(block, payload...); flags&flagEndHeaders != 0 {
				headers, err := decodeHeaders(block)
				require(err == nil)
				w.openGRPC(id, headers)
				block = nil
			}
		}
	}
}

func (w *side) openGRPC(id uint32, headers map[string]string) {
	route := headers[":path"]
	codec, isGRPC := strings.CutPrefix(headers["content-type"], "application/grpc")
	switch {
	case route == "" || strings.HasPrefix(route, "/grpc."): // trailers; health checks and reflection
	case isGRPC:
		isProto := codec == "" || codec == "+proto"
		w.grpcCalls[id] = &grpcCall{name: grpcName(route), method: w.method(route), isProto: isProto, partial: map[*side][]byte{}}
	default:
		// miss notes that the recording may lack messages from here on.
		w.miss("the servers talk in HTTP/2 without gRPC")
	}
}

// grpcData takes the bytes of a DATA frame, and records the messages that they complete.
func (w *side) grpcData(c *grpcCall, payload []byte) {
	data := append(c.partial[w], payload...)
	for len(data) >= grpcHeaderSize {
		end := grpcHeaderSize + int(binary.BigEndian.Uint32(data[1:]))
		if len(data) < end {
			break
		}
		m, err := w.decodeGRPC(c, data[grpcHeaderSize:end], data[0] != 0)
		switch data = data[end:]; {
		case err != nil:
			w.miss("the messages of " + c.name + " have an unknown encoding")
		// On a stream, the protocol does not say which reply answers which request; see pairing.go.
		case c.method == nil || c.method.IsStream:
			w.loose(&c.backlogs, m)
		case w.isDialer:
			c.call = w.request(m)
		case c.call != nil:
			w.reply(c.call, m.value)
		}
	}
	c.partial[w] = data
}

func (w *side) decodeGRPC(c *grpcCall, data []byte, isCompressed bool) (m message, err error) {
	if isCompressed {
		unzipped, err := gzip.NewReader(bytes.NewReader(data))
		if err == nil {
			data, err = io.ReadAll(io.LimitReader(unzipped, maxSize))
		}
		if err != nil {
			return m, err
		}
	}
	if c.isProto && c.method != nil {
		if m.value, err = w.schema.decode(c.method.message(w.isDialer), data); err == nil {
			return message{c.name, m.value}, nil
		}
	}
	m, err = decodeBytes(string(data)) // a codec of the program's own
	return message{c.name, m.value}, err
}
