// This file reads along on a simulated TCP connection between two Raft servers, and finds the messages
// in its bytes. Package network passes each write to stream.Sent. The first bytes show the protocol:
// net/rpc, JSON-RPC and plain values are read here, HTTP/1 in http.go, and gRPC in grpc.go. Each
// decoded message goes to the Recorder.

package messages

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"iter"
	"slices"
	"strings"

	"raftref/goroutines/network"
)

// A stream decodes the two directions of one connection.
type stream struct {
	*Recorder
	route  network.Route
	number int
	sides  [2]side // the dialer's, and the acceptor's
	// calls has the unanswered requests of net/rpc and JSON-RPC, by their ids as text.
	calls map[string]*call
	// exchanges has the unanswered requests of HTTP/1, oldest first.
	exchanges []*exchange
	// grpcCalls has the open streams of HTTP/2.
	grpcCalls map[uint32]*grpcCall
	backlogs  backlogs
	isClosed  bool
	// hasMatchIndex is set once the adapter has decoded a reply that tells how far the logs match.
	hasMatchIndex bool
}

// A side decodes what one end of a connection writes. Its decoder is a coroutine, so that it can
// read as if from the connection itself. It runs during Sent, until it needs more bytes.
type side struct {
	*stream
	from, to int
	life     int // the sender's
	isDialer bool
	in       *bufio.Reader
	unread   []byte
	resume   func() (struct{}, bool)
	stop     func()
	yield    func(struct{}) bool
	// snapshotOn names the stream on which it has last begun a snapshot.
	snapshotOn *backlogs
	// isIgnored is set once the adapter's decoder wants no more of its bytes.
	isIgnored bool

	// These describe the messages that the current write has completed.
	arrivals []func(life int)
	isVote   bool
}

func (s *stream) Sent(isReply bool, life int, data []byte) (arrived func(life int), isVote bool) {
	s.bytes += len(data)
	w := &s.sides[0]
	if isReply {
		w = &s.sides[1]
	}
	w.life, w.unread, w.arrivals, w.isVote = life, data, nil, false
	if s.Decode != nil {
		w.decodeByAdapter()
	} else {
		if w.resume == nil {
			w.resume, w.stop = iter.Pull(w.run)
		}
		w.resume()
	}
	if arrivals := w.arrivals; arrivals != nil {
		arrived = func(life int) {
			for _, arrive := range arrivals {
				arrive(life)
			}
		}
	}
	return arrived, w.isVote
}

func (s *stream) Close() {
	if s.Decode != nil && !s.route.IsDatagram {
		s.Decode(Piece{Stream: s.number, IsEnd: true})
	}
	s.isClosed = true
	for i := range s.sides {
		if stop := s.sides[i].stop; stop != nil {
			stop()
		}
	}
}

func (w *side) Read(p []byte) (int, error) {
	for len(w.unread) == 0 {
		if w.isClosed || !w.yield(struct{}{}) {
			return 0, io.EOF
		}
	}
	n := copy(p, w.unread)
	w.unread = w.unread[n:]
	return n, nil
}

const usesTLS = "a connection between the servers uses TLS"

// httpMethods has the first four bytes of HTTP's requests.
var httpMethods = []string{"GET ", "PUT ", "POST", "HEAD", "PATC", "DELE", "CONN", "OPTI"}

// run recognises the protocol, and decodes it until the connection ends or something does not fit.
func (w *side) run(yield func(struct{}) bool) {
	w.yield, w.in = yield, bufio.NewReaderSize(w, 1024)
	obstacle := "the servers talk in an encoding of their own"
	var err error
	defer func() {
		// A connection may end amid a message.
		if err != nil && !w.isClosed {
			w.miss(obstacle)
		}
	}()
	defer catch(&err)
	for { // HTTP/1 may give way to another protocol after any message
		start, _ := w.in.Peek(4)
		require(len(start) == 4)
		switch {
		case slices.Contains(httpMethods, string(start)):
			w.readHTTPRequest()
		case string(start) == "HTTP":
			w.readHTTPResponse()
		case string(start) == "PRI ", !w.isDialer && w.startsWithSettings():
			w.readHTTP2()
		// These bytes begin a handshake of TLS.
		case start[0] == 22 && start[1] == 3:
			obstacle = usesTLS
			require(false)
		case isGob(start):
			w.readGob()
		// That is the high byte of a length. loose takes a message that may be a request or a
		// reply.
		case start[0] == 0:
			w.loose(&w.backlogs, w.readLengthPrefixed())
		default:
			require(start[0] == '{')
			w.readJSON()
		}
	}
}

// readGob reads net/rpc, where a header precedes each value, or plain values.
func (w *side) readGob() {
	d := newGobDecoder(w.in)
	next := func() message {
		value, name, err := d.next()
		require(err == nil)
		return message{name, value}
	}
	for {
		m := next()
		header, _ := m.value.(object)
		method, isRPC := header.get("ServiceMethod").(string)
		failure, isResponse := header.get("Error").(string)
		id := keyText(header.get("Seq"))
		switch {
		case isRPC && isResponse:
			w.rpcReply(id, next().value, failure)
		case isRPC:
			w.calls[id] = w.request(message{method, next().value})
		case header == nil: // a tag that says what follows
			tag := m.value
			m = next()
			if name, _ := tag.(string); kindOfName(name) != Other {
				m.name = name
			} else if o, isObject := m.value.(object); isObject {
				m.value = o.withTag(tag)
			}
			fallthrough
		default:
			w.loose(&w.backlogs, m)
		}
	}
}

// readJSON reads JSON-RPC, or plain values.
func (w *side) readJSON() {
	for d := newJSONDecoder(w.in); ; {
		value, err := d.next()
		require(err == nil)
		o, _ := value.(object)
		id := keyText(o.get("id"))
		if request, ok := jsonRPCRequest(o); ok && w.isDialer {
			w.calls[id] = w.request(request)
		} else if _, isAwaited := w.calls[id]; isAwaited && !w.isDialer {
			w.rpcReply(id, o.get("result"), errorText(o.get("error")))
		} else {
			w.loose(&w.backlogs, message{"", value})
		}
	}
}

func jsonRPCRequest(o object) (message, bool) {
	method, hasMethod := o.get("method").(string)
	parameters := o.get("params")
	if list, ok := parameters.([]any); ok && len(list) == 1 {
		parameters = list[0]
	}
	return message{method, parameters}, hasMethod && parameters != nil && o.get("id") != nil
}

// errorText returns the error of a JSON-RPC response, or "" if it has none.
func errorText(problem any) string {
	if problem == nil {
		return ""
	}
	return string(appendJSON(nil, problem))
}

// fail tells the world that this side answers a call with an error.
func (w *side) fail(c *call, problem string) {
	if w.Failed != nil {
		w.Failed(w.from, w.to, c.method, problem)
	}
}

func (w *side) rpcReply(id string, value any, problem string) {
	if c := w.calls[id]; c != nil && problem == "" {
		w.reply(c, value)
	} else if c != nil {
		w.fail(c, problem)
	}
	delete(w.calls, id)
}

// readLengthPrefixed reads JSON or gob after a length of four bytes.
func (w *side) readLengthPrefixed() message {
	length := binary.BigEndian.Uint32(readBytes(w.in, 4))
	require(length > 0)
	// Whatever is no such frame must be noticed now, and not after that many bytes.
	start, _ := w.in.Peek(int(min(length, 4)))
	require(isGob(start) || bytes.HasPrefix(start, []byte("{")))
	m, err := decodeBytes(string(readBytes(w.in, uint64(length))))
	require(err == nil)
	return m
}

// decodeBytes reads one value of JSON or gob, with nothing after it.
func decodeBytes(data string) (message, error) {
	in := bufio.NewReaderSize(strings.NewReader(data), 16)
	m, rest, err := decodeValue(in)
	if err == nil && !isBlank(rest) {
		err = malformed{}
	}
	return m, err
}

// decodeValue reads a value of JSON or gob, and returns at its last byte, as the receiver's decoder does.
func decodeValue(in *bufio.Reader) (m message, rest io.Reader, err error) {
	if start, _ := in.Peek(4); isGob(start) {
		m.value, m.name, err = newGobDecoder(in).next()
		return m, in, err
	}
	d := newJSONDecoder(in)
	m.value, err = d.next()
	return m, io.MultiReader(d.Buffered(), in), err
}

// isBlank reports whether only white space is left. It returns at the first other byte.
func isBlank(rest io.Reader) bool {
	for b := make([]byte, 1); ; {
		if _, err := io.ReadFull(rest, b); err != nil || len(bytes.TrimSpace(b)) > 0 {
			return err != nil
		}
	}
}
