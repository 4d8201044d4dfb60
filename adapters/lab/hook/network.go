// This file carries the RPCs between the servers of a student's solution of the MIT 6.5840 Raft
// lab, in the runs in which raft-ref injects its own faults (steer.go).
//
// It replaces the lab's network. Each RPC is recorded, and becomes a flight, which the cluster's
// carry may delay, lose or duplicate. A life is a server from one start to the next crash.

package raftrefhook

import (
	"reflect"
	"strings"
)

// call performs and records one RPC, and reports whether a reply has arrived, as ClientEnd.Call
// does.
func (c *cluster) call(conn link, method string, args, reply interface{}) bool {
	mayPause()
	conn.from.parkIfDown()
	asked := send(conn, method, args)
	sent := flight{id: asked.ID, from: conn.from.server, route: route{conn.from.number, conn.to}}
	// Students choose their own names, so the kind of request is guessed: "Raft.RequestVote" is a
	// vote, and a non-empty slice means entries. The guesses only aim faults; no check uses them.
	lower := strings.ToLower(method)
	sent.isVote = strings.Contains(lower, "vot") || strings.Contains(lower, "elect")
	sent.isSnapshot = strings.Contains(lower, "snap")
	sent.hasEntries = hasField(reflect.ValueOf(args), func(value reflect.Value) bool {
		return value.Kind() == reflect.Slice && value.Len() > 0
	})
	answer := c.carry(sent, func(sent flight) interface{} { return c.deliver(sent, asked) })
	if answer == nil {
		c.awaitSilence(conn.to)
	}
	conn.from.parkIfDown()
	if answer != nil {
		receive(method, answer.(response), reply)
	}
	return answer != nil
}

// parkIfDown blocks the goroutine for ever if its server has crashed.
func (node *life) parkIfDown() {
	mu.Lock()
	isDown := node.isDown
	mu.Unlock()
	if isDown {
		park()
	}
}

// deliver runs the receiver's handler, and returns the response, or nil. A server that has crashed
// meanwhile does not reply: it may have stored its state too late.
func (c *cluster) deliver(sent flight, asked request) interface{} {
	mu.Lock()
	node, isReachable := c.lives[sent.to], c.reaches(sent)
	mu.Unlock()
	if !isReachable {
		return nil
	}
	done := make(chan response, 1)
	go node.watched(asked.Method, func() {
		answer, reply := node.handle(asked)
		locked(func() {
			if !node.isDown {
				done <- answer
				c.injectAfterReply(sent, hasField(reply, isTrue))
			}
		})
	})
	select {
	case answer := <-done:
		return answer
	case <-node.gone:
	}
	select { // a reply from just before the crash still counts
	case answer := <-done:
		return answer
	default:
		return nil
	}
}

// hasField reports whether fits is true for any exported field of a struct, at any depth.
func hasField(value reflect.Value, fits func(reflect.Value) bool) bool {
	value = concrete(value)
	if value.Kind() != reflect.Struct {
		return fits(value)
	}
	for i := 0; i < value.NumField(); i++ {
		if value.Type().Field(i).PkgPath == "" && hasField(value.Field(i), fits) {
			return true
		}
	}
	return false
}
