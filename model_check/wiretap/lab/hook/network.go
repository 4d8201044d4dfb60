package raftrefhook

import (
	"reflect"
	"strings"
)

func (c *cluster) call(way link, method string, args, reply interface{}) bool {
	Pause(nil)
	way.from.parkIfDown()
	asked := send(way, method, args)
	sent := flight{id: asked.ID, from: way.from.server, route: route{way.from.number, way.to}}
	// These guesses only steer. raft-ref reads the wire by itself.
	lower := strings.ToLower(method)
	sent.isVote = strings.Contains(lower, "vot") || strings.Contains(lower, "elect")
	sent.isSnapshot = strings.Contains(lower, "snap")
	sent.hasEntries = hasField(reflect.ValueOf(args), func(each reflect.Value) bool {
		return each.Kind() == reflect.Slice && each.Len() > 0
	})
	answer := c.carry(sent, func(sent flight) interface{} { return c.deliver(sent, asked) })
	way.from.parkIfDown()
	if answer != nil {
		receive(method, answer.(response), reply)
	}
	return answer != nil
}

func (own *life) parkIfDown() {
	mu.Lock()
	isDown := own.isDown
	mu.Unlock()
	if isDown {
		park()
	}
}

// deliver returns the response, or nil. A server that has crashed meanwhile does not reply: it may
// have stored its state too late.
func (c *cluster) deliver(sent flight, asked request) interface{} {
	mu.Lock()
	own, isReachable := c.lives[sent.to], c.reaches(sent)
	mu.Unlock()
	if !isReachable {
		return nil
	}
	done := make(chan response, 1)
	go own.watched(asked.Method, func() {
		answer, reply := own.handle(asked)
		locked(func() {
			if !own.isDown {
				done <- answer
				c.react(sent, hasField(reply, isTrue))
			}
		})
	})
	select {
	case answer := <-done:
		return answer
	case <-own.gone:
	}
	select {
	case answer := <-done:
		return answer
	default:
		return nil
	}
}

func hasField(value reflect.Value, fits func(reflect.Value) bool) bool {
	if value = concrete(value); value.Kind() != reflect.Struct {
		return fits(value)
	}
	for i := 0; i < value.NumField(); i++ {
		if value.Type().Field(i).PkgPath == "" && hasField(value.Field(i), fits) {
			return true
		}
	}
	return false
}
