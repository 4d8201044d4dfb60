package raft

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"
)

const (
	callTimeout = 2 * ElectionTimeout
	// A serial sender would hold up all writes that long, so it sends its entries again sooner.
	resendTimeout = ElectionTimeout / 4
	// mostCalls is the number of calls that may wait for one peer.
	mostCalls = 8
)

const (
	requestVote = iota
	requestPreVote
	appendEntries
)

// A message is a request or a reply. It is a line of words, which raft-ref cannot decode.
type message struct {
	Kind, From, Term, Index, LogTerm, Commit int
	IsAccepted                               bool
	Entries                                  []Entry
}

func (m message) line() string {
	var line strings.Builder
	fmt.Fprint(&line, m.Kind, m.From, m.Term, m.Index, m.LogTerm, m.Commit, m.IsAccepted)
	for _, entry := range m.Entries {
		fmt.Fprintf(&line, ";%d %s %s", entry.Term, entry.Key, entry.Value)
	}
	return line.String() + "\n"
}

// A link is a connection that carries one call at a time.
type link struct {
	net.Conn
	lines *bufio.Reader
}

func (l link) send(m message) error {
	_, err := l.Write([]byte(m.line()))
	return err
}

func (l link) receive() (m message, err error) {
	line, err := l.lines.ReadString('\n')
	if err != nil {
		return m, err
	}
	parts := strings.Split(strings.TrimSuffix(line, "\n"), ";")
	for _, part := range parts[1:] {
		var entry Entry
		term, command, _ := strings.Cut(part, " ")
		fmt.Sscan(term, &entry.Term)
		entry.Key, entry.Value, _ = strings.Cut(command, " ")
		m.Entries = append(m.Entries, entry)
	}
	_, err = fmt.Sscan(parts[0], &m.Kind, &m.From, &m.Term, &m.Index, &m.LogTerm, &m.Commit, &m.IsAccepted)
	return m, err
}

type peer struct {
	id      int
	address string
	idle    []link
	calls   int
	progress
}

// call sends a request, and gives take the reply under the lock, or nil after an error.
func (n *Node) call(p *peer, request message, take func(reply *message)) {
	request.From = n.ID
	n.mu.Lock()
	defer n.mu.Unlock()
	if request.Kind == appendEntries && p.calls >= mostCalls {
		take(nil)
		return
	}
	p.calls++
	reply, err := n.exchange(p, request)
	if p.calls--; err != nil {
		take(nil)
		return
	}
	n.observeTerm(reply.Term)
	take(&reply)
}

// exchange releases the lock while it waits. Like HTTP's clients, it does not blame an idle connection's
// end on the request.
func (n *Node) exchange(p *peer, request message) (reply message, err error) {
	var l link
	isReused := len(p.idle) > 0
	if isReused {
		l, p.idle = p.idle[0], p.idle[1:]
	}
	n.mu.Unlock()
	if !isReused {
		l.Conn, err = net.DialTimeout("tcp", p.address, callTimeout)
		l.lines = bufio.NewReader(l.Conn)
	}
	if err == nil {
		timeout := callTimeout
		if len(request.Entries) > 0 && !n.SendsInParallel {
			timeout = resendTimeout
		}
		l.SetDeadline(time.Now().Add(timeout))
		if err = l.send(request); err == nil {
			reply, err = l.receive()
		}
	}
	n.mu.Lock()
	if err == nil {
		p.idle = append(p.idle, l)
	} else if l.Conn != nil {
		l.Close()
		if isReused && !errors.Is(err, os.ErrDeadlineExceeded) {
			return n.exchange(p, request)
		}
	}
	return reply, err
}

func (n *Node) listen() error {
	listener, err := net.Listen("tcp", n.Addresses[n.ID])
	if err != nil {
		return err
	}
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go n.serve(link{conn, bufio.NewReader(conn)})
		}
	}()
	return nil
}

func (n *Node) serve(l link) {
	defer l.Close()
	for request, err := l.receive(); err == nil; request, err = l.receive() {
		if l.send(n.handle(request)) != nil {
			return
		}
	}
}

func (n *Node) handle(request message) (reply message) {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch request.Kind {
	case requestVote:
		reply.IsAccepted = n.grantsVote(request)
	case requestPreVote:
		reply.IsAccepted = n.grantsPreVote(request)
	default:
		reply.IsAccepted, reply.Index = n.acceptEntries(request)
	}
	reply.Term = n.term
	return reply
}
