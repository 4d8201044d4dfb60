package main

import (
	"bytes"
	"encoding/binary"
	"encoding/gob"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/rpc"
	"net/rpc/jsonrpc"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"
)

type codec struct {
	encoder func(io.Writer) func(any) error
	decoder func(io.Reader) func(any) error
}

var (
	gobs = codec{
		func(w io.Writer) func(any) error { return gob.NewEncoder(w).Encode },
		func(r io.Reader) func(any) error { return gob.NewDecoder(r).Decode },
	}
	jsons = codec{
		func(w io.Writer) func(any) error { return json.NewEncoder(w).Encode },
		func(r io.Reader) func(any) error { return json.NewDecoder(r).Decode },
	}
)

func listener() net.Listener { return must(net.Listen("tcp", at(self))) }

func addRPC(name string, listen func(), dial func(network, address string) (*rpc.Client, error)) {
	addProtocol(name, func(r *Raft) { rpc.Register(r); listen() }, func(to int) caller {
		client := must(dial("tcp", at(to)))
		return func(method string, args, reply any) error { return client.Call("Raft."+method, args, reply) }
	})
}

func addHTTP(name string, c codec) {
	addProtocol(name, func(r *Raft) {
		http.Serve(listener(), http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
			if request.URL.Path != "/rpc/relay" {
				c.encoder(w)(r.handle(path.Base(request.URL.Path), c.decoder(request.Body)))
			}
		}))
	}, func(to int) caller {
		return func(method string, args, reply any) error {
			var body bytes.Buffer
			c.encoder(&body)(args)
			if name == "http-forwards" {
				must(http.Post("http://"+at(to)+"/rpc/relay", "text/plain", strings.NewReader("SET a v0017"))).Body.Close()
			}
			// A reader of unknown length makes the body chunked.
			response := must(http.Post("http://"+at(to)+"/election/"+method, "", io.MultiReader(&body)))
			defer response.Body.Close()
			return c.decoder(response.Body)(reply)
		}
	})
}

func addQuery() {
	addProtocol("http-query", func(r *Raft) {
		http.Serve(listener(), http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
			fields := map[string]json.RawMessage{}
			for name, values := range request.URL.Query() {
				fields[name] = []byte(values[0])
			}
			decode := func(args any) error { return json.Unmarshal(must(json.Marshal(fields)), args) }
			json.NewEncoder(w).Encode(r.handle(path.Base(request.URL.Path), decode))
		}))
	}, func(to int) caller {
		return func(method string, args, reply any) error {
			fields, query := map[string]json.RawMessage{}, url.Values{}
			json.Unmarshal(must(json.Marshal(args)), &fields)
			for name, value := range fields {
				query.Set(name, string(value))
			}
			response := must(http.Get("http://" + at(to) + "/" + method + "?" + query.Encode()))
			defer response.Body.Close()
			return json.NewDecoder(response.Body).Decode(reply)
		}
	})
}

// addTagged sends the method's name and then the request, on a new connection for each call.
func addTagged() {
	addProtocol("raw-gob", func(r *Raft) {
		serve(listener(), func(c net.Conn) {
			var method string
			decode := gobs.decoder(c)
			decode(&method)
			gobs.encoder(c)(r.handle(method, decode))
			c.Close()
		})
	}, func(to int) caller {
		return func(method string, args, reply any) error {
			c := must(net.Dial("tcp", at(to)))
			defer c.Close()
			encode := gobs.encoder(c)
			encode(method)
			encode(args)
			return gobs.decoder(c)(reply)
		}
	})
}

// An envelope carries a request or a reply. The recorder does not know that ID pairs them.
type envelope struct {
	Type     string
	ID, From int
	Payload  []byte
}

// envelopes pairs the replies with the calls of one server.
type envelopes struct {
	raft    *Raft
	replies sync.Map
	sent    int
}

func (e *envelopes) receive(in envelope, answer func(envelope)) {
	if waiting, isReply := e.replies.Load(in.ID); isReply {
		waiting.(chan []byte) <- in.Payload
		return
	}
	reply := e.raft.handle(in.Type, func(args any) error { return json.Unmarshal(in.Payload, args) })
	answer(envelope{in.Type + "Reply", in.ID, self, must(json.Marshal(reply))})
}

func (e *envelopes) caller(send func(envelope)) caller {
	return func(method string, args, reply any) error {
		e.sent++
		id, waiting := 100*self+e.sent, make(chan []byte, 2)
		e.replies.Store(id, waiting)
		send(envelope{method, id, self, must(json.Marshal(args))})
		return json.Unmarshal(<-waiting, reply)
	}
}

// addEnvelopes adds protocols whose replies are messages of their own.
func addEnvelopes() {
	e := &envelopes{}
	write := func(c net.Conn) func(envelope) {
		return func(out envelope) {
			data := must(json.Marshal(out))
			c.Write(binary.BigEndian.AppendUint32(nil, uint32(len(data))))
			c.Write(data)
		}
	}
	read := func(c net.Conn) {
		for {
			var length uint32
			var in envelope
			must(0, binary.Read(c, binary.BigEndian, &length))
			data := make([]byte, length)
			io.ReadFull(c, data)
			must(0, json.Unmarshal(data, &in))
			go e.receive(in, write(c))
		}
	}
	addProtocol("length-prefix", func(r *Raft) { e.raft = r; serve(listener(), read) }, func(to int) caller {
		c := must(net.Dial("tcp", at(to)))
		go read(c)
		return e.caller(write(c))
	})

	post := func(to int) func(envelope) {
		return func(out envelope) {
			must(http.Post("http://"+at(to)+"/message", "", bytes.NewReader(must(json.Marshal(out))))).Body.Close()
		}
	}
	addProtocol("http-one-way", func(r *Raft) {
		e.raft = r
		http.Serve(listener(), http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
			var in envelope
			json.NewDecoder(request.Body).Decode(&in)
			go e.receive(in, post(in.From))
		}))
	}, func(to int) caller { return e.caller(post(to)) })

	addProtocol("udp", func(r *Raft) {
		e.raft = r
		c := must(net.ListenPacket("udp", at(self)))
		for data := make([]byte, 1<<16); ; {
			var in envelope
			n, _, _ := c.ReadFrom(data)
			json.Unmarshal(data[:n], &in)
			sender := must(net.ResolveUDPAddr("udp", at(in.From)))
			go e.receive(in, func(out envelope) { c.WriteTo(must(json.Marshal(out)), sender) })
		}
	}, func(to int) caller {
		c := must(net.Dial("udp", at(to)))
		return e.caller(func(out envelope) { c.Write(must(json.Marshal(out))) })
	})
	udp := scenarios["udp"]
	udp.world = func(w *world) { w.Heal() } // this Raft repeats no lost request
	scenarios["udp"] = udp
}

// addUnreadableVotes answers votes only by the status, so the wire cannot show the election.
func addUnreadableVotes() {
	addProtocol("http-status", func(r *Raft) {
		http.Serve(listener(), http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
			reply := r.handle(path.Base(request.URL.Path), jsons.decoder(request.Body))
			if vote, isVote := reply.(VoteReply); !isVote {
				jsons.encoder(w)(reply)
			} else if !vote.VoteGranted {
				w.WriteHeader(http.StatusConflict)
			}
		}))
	}, func(to int) caller {
		return func(method string, args, reply any) error {
			response := must(http.Post("http://"+at(to)+"/"+method, "", bytes.NewReader(must(json.Marshal(args)))))
			defer response.Body.Close()
			if vote, isVote := reply.(*VoteReply); isVote {
				vote.VoteGranted = response.StatusCode == http.StatusOK
				return nil
			}
			return jsons.decoder(response.Body)(reply)
		}
	})
}

// addStatusText answers with a word in place of a flag.
func addStatusText() {
	type status struct {
		Term   int
		Status string
	}
	words := map[bool]string{true: "DONE", false: "ERR_VOTED"}
	addHTTP("http-status-text", codec{
		func(w io.Writer) func(any) error {
			return func(value any) error {
				if vote, ok := value.(VoteReply); ok {
					value = status{vote.Term, words[vote.VoteGranted]}
				}
				return jsons.encoder(w)(value)
			}
		},
		func(r io.Reader) func(any) error {
			return func(value any) error {
				vote, ok := value.(*VoteReply)
				if !ok {
					return jsons.decoder(r)(value)
				}
				var reply status
				err := jsons.decoder(r)(&reply)
				vote.VoteGranted = reply.Status == words[true]
				return err
			}
		},
	})
}

// addUnion sends one struct for all kinds of messages, with a number for the kind.
func addUnion() {
	type union struct {
		Type, Term, CandidateId, LastLogIndex, LastLogTerm, PrevLogIndex, PrevLogTerm, LeaderCommit int

		Entries              []Entry
		VoteGranted, Success bool
	}
	methods := []string{"RequestVote", "AppendEntries", "Append"}
	addProtocol("union", func(r *Raft) {
		http.Serve(listener(), http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
			var in union
			body := must(io.ReadAll(request.Body))
			json.Unmarshal(body, &in)
			jsons.encoder(w)(r.handle(methods[in.Type], jsons.decoder(bytes.NewReader(body))))
		}))
	}, func(to int) caller {
		return func(method string, args, reply any) error {
			out := union{Type: slices.Index(methods, method)}
			json.Unmarshal(must(json.Marshal(args)), &out)
			response := must(http.Post("http://"+at(to)+"/raft", "", bytes.NewReader(must(json.Marshal(out)))))
			defer response.Body.Close()
			return jsons.decoder(response.Body)(reply)
		}
	})
	scenarios["named-union"] = scenarios["union"]
}

func init() {
	addUnion()
	gob.Register(Operation{})
	addRPC("rpc", func() { rpc.Accept(listener()) }, rpc.Dial)
	addRPC("rpc-http", func() { rpc.HandleHTTP(); http.Serve(listener(), nil) }, rpc.DialHTTP)
	addRPC("jsonrpc", func() { serve(listener(), func(c net.Conn) { jsonrpc.ServeConn(c) }) }, jsonrpc.Dial)
	addHTTP("http-json", jsons)
	addHTTP("http-forwards", jsons)
	addHTTP("http-gob", gobs)
	addQuery()
	addTagged()
	addEnvelopes()
	addUnreadableVotes()
	addStatusText()
}
