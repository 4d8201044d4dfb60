// This file starts, crashes and calls the servers of a student's solution of the MIT 6.5840 Raft
// lab. It serves the steered runs, in which this package, the hook, takes the place of the lab's
// tester.
//
// A life is a server from one start to the next crash, and the persister is the lab's simulated
// disk. The lab's signatures differ from year to year, so all calls use reflection. mu is the
// hook's global lock.

package raftrefhook

import (
	"reflect"
	"strings"
	"time"
)

// parameters holds the position of each parameter of the solution's constructor, Make.
type parameters struct{ ends, me, persister, applyCh int }

// parametersOf finds the lab's four parameters by their types, and notes any others.
func parametersOf(constructor reflect.Type) parameters {
	found := parameters{-1, -1, -1, -1}
	for i := 0; i < constructor.NumIn(); i++ {
		switch kind := constructor.In(i); {
		case found.ends < 0 && strings.HasSuffix(kind.String(), ".ClientEnd"):
			found.ends = i
		case found.me < 0 && kind.Kind() >= reflect.Int && kind.Kind() <= reflect.Uint64:
			found.me = i
		case found.persister < 0 && strings.HasSuffix(kind.String(), "Persister"):
			found.persister = i
		case found.applyCh < 0 && kind.Kind() == reflect.Chan:
			found.applyCh = i
		case !constructor.IsVariadic() || i+1 < constructor.NumIn():
			locked(func() { note("parameter", kind.String()) })
		}
	}
	if found.ends < 0 || found.me < 0 || found.persister < 0 || found.applyCh < 0 {
		giveUp("Make lacks one of the lab's parameters: peers, me, persister and applyCh")
	}
	return found
}

// A cluster is the servers of a steered run, with their network.
type cluster struct {
	construct  reflect.Value
	positions  parameters
	lives      []*life
	persisters []interface{} // of the next life of each server
	// Only in scripted runs:
	absent      map[int]bool  // the servers that need not agree
	sceneEnd    chan struct{} // closed when they may come back
	isForgetful bool          // whether a restart loses the persister
	network
	service
}

// steered is the cluster of a steered run. It is nil while a test of the lab runs.
var steered *cluster

// start begins a life of a server: it calls Make with new ClientEnds, a new apply channel, and the
// state that the server has persisted.
func (c *cluster) start(server int) {
	kind := c.construct.Type()
	args := make([]reflect.Value, kind.NumIn())
	for i := range args {
		args[i] = reflect.Zero(kind.In(i))
	}
	if kind.IsVariadic() {
		args = args[:len(args)-1]
	}
	ends := reflect.MakeSlice(kind.In(c.positions.ends), len(c.lives), len(c.lives))
	for to := range c.lives {
		ends.Index(to).Set(reflect.New(ends.Type().Elem().Elem()))
	}
	applyCh := reflect.MakeChan(reflect.ChanOf(reflect.BothDir, kind.In(c.positions.applyCh).Elem()), 0)
	var node *life
	locked(func() {
		node = recordStart(server, ends, c.persisters[server])
		node.ready, node.gone = make(chan struct{}), make(chan struct{})
		node.busy = map[*time.Time]string{}
		c.lives[server] = node
	})
	c.restore(node)
	go c.serve(node, applyCh)
	args[c.positions.ends], args[c.positions.applyCh] = ends, applyCh
	args[c.positions.me] = reflect.ValueOf(server).Convert(kind.In(c.positions.me))
	args[c.positions.persister] = reflect.ValueOf(node.persister)
	node.watched("Make", func() {
		raft := reflect.ValueOf(c.construct.Call(args)[0].Interface())
		if !raft.IsValid() {
			panic("Make returns nil")
		}
		locked(func() { node.raft = raft })
	})
	close(node.ready)
}

// restart crashes a server now, and starts it after a while. The caller holds mu.
func (c *cluster) restart(server int, downtime time.Duration) {
	node := c.lives[server]
	// Restarts may be off, as for a solution that persists nothing yet. The run that loses the
	// persister on purpose makes them anyway.
	if !c.isUp(server) || !hasRestarts && !c.isForgetful {
		return
	}
	node.recordCrash()
	close(node.gone)
	if node.raft.Kind() == reflect.Ptr {
		// Its goroutines then block at their next Lock; see Pause.
		crashed[node.raft.Pointer()] = true
	}
	isForgetful := c.isForgetful
	isAbsent := c.absent[server]
	sceneEnd := c.sceneEnd
	go func() {
		persister := NewPersister()
		if !isForgetful {
			persister = copyOf(node.persister)
		}
		locked(func() { c.persisters[server] = persister })
		if killable, hasKill := node.raft.Interface().(interface{ Kill() }); hasKill {
			go killable.Kill()
		}
		time.Sleep(downtime)
		if isAbsent {
			<-sceneEnd
		}
		c.start(server)
	}()
}

// copyOf returns a copy of a persister, which later writes of the crashed server cannot reach.
func copyOf(persister interface{}) interface{} {
	for _, methodName := range []string{"Copy", "Checkpoint"} {
		if method := reflect.ValueOf(persister).MethodByName(methodName); method.IsValid() {
			return method.Call(nil)[0].Interface()
		}
	}
	giveUp("the persister has neither Copy nor Checkpoint; use --no-restarts")
	return nil
}

// isUp says whether a server can be called. The caller holds mu.
func (c *cluster) isUp(server int) bool {
	node := c.lives[server]
	return node != nil && node.raft.IsValid() && !node.isDown
}

// watched runs a call into the Raft, and lists it in busy meanwhile, so that a deadlock can be
// reported.
func (node *life) watched(what string, call func()) {
	since := time.Now()
	locked(func() { node.busy[&since] = what })
	call()
	locked(func() { delete(node.busy, &since) })
}

// invoke calls a method of the Raft, and converts each argument to its parameter's type.
func (node *life) invoke(method string, values ...interface{}) (results []reflect.Value) {
	<-node.ready
	function := node.raft.MethodByName(method)
	if !function.IsValid() || function.Type().NumIn() != len(values) {
		giveUp("the Raft has no method " + method + " with the lab's parameters")
	}
	args := make([]reflect.Value, len(values))
	for i, value := range values {
		args[i] = reflect.ValueOf(value)
		if !args[i].Type().ConvertibleTo(function.Type().In(i)) {
			giveUp("the method " + method + " does not have the lab's parameters")
		}
		args[i] = args[i].Convert(function.Type().In(i))
	}
	node.watched(method, func() { results = function.Call(args) })
	return results
}
