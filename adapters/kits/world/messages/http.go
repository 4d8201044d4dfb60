// This file finds the requests and replies of a Raft that talks HTTP/1, in the bytes of one
// connection. A path such as /request_vote names the method, and the body or the query has the fields.
// stream.go calls it once it has recognised the protocol.

package messages

import (
	"bufio"
	"compress/gzip"
	"io"
	"maps"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"raftref/goroutines/protocol"
)

// An exchange is a request of HTTP/1 that awaits its response.
type exchange struct {
	*http.Request
	call      *call // nil until the body is read
	isJSONRPC bool
}

func (w *side) readHTTPRequest() {
	request, err := http.ReadRequest(w.in)
	require(err == nil)
	e := &exchange{Request: request}
	w.exchanges = append(w.exchanges, e)
	name := methodOfPath(request.URL.Path)
	var start bodyStart
	isDecoded := w.readBody(request.Header, io.TeeReader(request.Body, &start), request.URL.Path, true, func(m message) {
		o, _ := m.value.(object)
		if inner, ok := jsonRPCRequest(o); ok {
			m, e.isJSONRPC = inner, true
		} else if kindOfName(m.name) == Other || kindOfName(name) != Other {
			// The path names the request, unless only the body's type is named like one of Raft.
			m.name = name
		}
		if query := formValue(request.URL.Query()); m.value == nil || len(query) > 0 {
			if _, isList := m.value.([]any); isList {
				o = object{{"entries", m.value}}
			}
			m.value = append(query, o...)
		}
		e.call = w.request(m)
	})
	// An unreadable body makes the recording incomplete (miss), unless it seems to be a client's.
	isClients := clientMethod.matches(request.URL.Path) || start.isCommand()
	if !isDecoded && !w.isClosed && !(isClients && kindOfName(name) == Other) {
		w.miss("the body of " + request.Method + " " + request.URL.Path + " has an unknown encoding")
	}
}

// longestCommand bounds a client's command as plain text.
const longestCommand = 64

// A bodyStart keeps the first bytes of a body.
type bodyStart []byte

func (b *bodyStart) Write(data []byte) (int, error) {
	*b = append(*b, data[:min(len(data), longestCommand+1-len(*b))]...)
	return len(data), nil
}

// isCommand reports whether the body is a short text with a client's value, such as "SET a v0017".
// If a Raft wrote its entries so, its vote requests would still be missed.
func (b bodyStart) isCommand() bool {
	isBinary := func(char byte) bool { return char > '~' || char < ' ' && char != '\n' }
	if len(b) > longestCommand || slices.ContainsFunc(b, isBinary) {
		return false
	}
	for i := range b {
		if protocol.BeginsWithValue(string(b[i:])) {
			return true
		}
	}
	return false
}

func (w *side) readHTTPResponse() {
	e := &exchange{}
	if len(w.exchanges) > 0 {
		e = w.exchanges[0]
	}
	response, err := http.ReadResponse(w.in, e.Request)
	require(err == nil)
	if response.StatusCode/100 == 1 {
		return
	}
	w.exchanges = w.exchanges[min(1, len(w.exchanges)):]
	isSuccess := response.StatusCode/100 == 2
	// Another protocol follows on this connection, as with net/rpc over HTTP.
	if e.Request != nil && e.Method == http.MethodConnect && isSuccess {
		return
	}
	if e.call == nil {
		io.Copy(io.Discard, response.Body)
		return
	}
	if !isSuccess {
		w.fail(e.call, response.Status)
	}
	isDecoded := w.readBody(response.Header, response.Body, e.URL.Path, false, func(m message) {
		o, _ := m.value.(object)
		if e.isJSONRPC {
			m.value, isSuccess = o.get("result"), isSuccess && o.get("error") == nil
		}
		// Some Rafts refuse with a status such as 409, and a reply.
		if isSuccess || o.hasTerm() {
			w.reply(e.call, m.value)
		}
	})
	if !isDecoded && isSuccess && !w.isClosed {
		w.reply(e.call, nil)
	}
}

// readBody reads a whole body, and calls found as soon as it has the value, which is nil if the body is
// empty. It reports whether that value was all.
func (w *side) readBody(header http.Header, body io.Reader, route string, isRequest bool, found func(message)) bool {
	defer io.Copy(io.Discard, body)
	if header.Get("Content-Encoding") == "gzip" {
		unzipped, err := gzip.NewReader(body)
		if err != nil {
			return false
		}
		body = unzipped
	}
	in := bufio.NewReaderSize(body, 512)
	start, err := in.Peek(1)
	contentType, m := header.Get("Content-Type"), w.method(route)
	switch {
	case m != nil && strings.Contains(contentType, "proto"): // Twirp and Connect
		data, err := io.ReadAll(in)
		value, decodeErr := w.schema.decode(m.message(isRequest), data)
		if err != nil || decodeErr != nil {
			return false
		}
		found(message{value: value})
	case err == io.EOF:
		found(message{})
	case err != nil:
		return false
	case strings.Contains(contentType, "urlencoded") && start[0] != '{':
		data, err := io.ReadAll(in)
		form, parseErr := url.ParseQuery(string(data))
		if err != nil || parseErr != nil {
			return false
		}
		found(message{value: formValue(form)})
	default:
		m, rest, err := decodeValue(in)
		if err != nil {
			return false
		}
		found(m)
		return isBlank(rest)
	}
	return true
}

// formValue returns the fields of a form or a query. Each may be JSON, as numbers and flags are.
func formValue(form url.Values) object {
	o := object{}
	for _, name := range slices.Sorted(maps.Keys(form)) {
		var value any = form.Get(name)
		if m, err := decodeBytes(form.Get(name)); err == nil {
			value = m.value
		}
		o = append(o, field{name, value})
	}
	return o
}

// methodOfPath returns a name from which the checker can tell the kind of a request. That is the path,
// unless its start misleads, as in /election/heartbeat.
func methodOfPath(route string) string {
	if last := path.Base(route); kindOfName(last) != Other && kindOfName(last) != kindOfName(route) {
		return last
	}
	return route
}
