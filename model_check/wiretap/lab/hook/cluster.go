package raftrefhook

import (
	"reflect"
	"strings"
	"time"
)

// parameters are the positions of those of the constructor.
type parameters struct{ ends, me, persister, applyCh int }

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
	roles      parameters
	lives      []*life
	persisters []interface{} // of the next life of each server
	network
	service
}

// steered is nil in a test of the lab.
var steered *cluster

// start begins a life of a server.
func (c *cluster) start(server int) {
	kind := c.construct.Type()
	args := make([]reflect.Value, kind.NumIn())
	for i := range args {
		args[i] = reflect.Zero(kind.In(i))
	}
	if kind.IsVariadic() {
		args = args[:len(args)-1]
	}
	ends := reflect.MakeSlice(kind.In(c.roles.ends), len(c.lives), len(c.lives))
	for to := range c.lives {
		ends.Index(to).Set(reflect.New(ends.Type().Elem().Elem()))
	}
	applyCh := reflect.MakeChan(reflect.ChanOf(reflect.BothDir, kind.In(c.roles.applyCh).Elem()), 0)
	var own *life
	locked(func() {
		own = born(server, ends, c.persisters[server])
		own.ready, own.gone = make(chan struct{}), make(chan struct{})
		own.busy = map[*time.Time]string{}
		c.lives[server] = own
	})
	c.restore(own)
	go c.serve(own, applyCh)
	args[c.roles.ends], args[c.roles.applyCh] = ends, applyCh
	args[c.roles.me] = reflect.ValueOf(server).Convert(kind.In(c.roles.me))
	args[c.roles.persister] = reflect.ValueOf(own.persister)
	own.watched("Make", func() {
		raft := reflect.ValueOf(c.construct.Call(args)[0].Interface())
		if !raft.IsValid() {
			panic("Make returns nil")
		}
		locked(func() { own.raft = raft })
	})
	close(own.ready)
}

// restart crashes a server now, and starts it after a while. The caller holds mu.
func (c *cluster) restart(server int, downtime time.Duration) {
	own := c.lives[server]
	if !c.isUp(server) || !hasRestarts {
		return
	}
	own.died()
	close(own.gone)
	if own.raft.Kind() == reflect.Ptr {
		crashed[own.raft.Pointer()] = true
	}
	go func() {
		persister := copyOf(own.persister)
		locked(func() { c.persisters[server] = persister })
		if killable, hasKill := own.raft.Interface().(interface{ Kill() }); hasKill {
			go killable.Kill()
		}
		time.Sleep(downtime)
		c.start(server)
	}()
}

func copyOf(persister interface{}) interface{} {
	for _, each := range []string{"Copy", "Checkpoint"} {
		if method := reflect.ValueOf(persister).MethodByName(each); method.IsValid() {
			return method.Call(nil)[0].Interface()
		}
	}
	giveUp("the persister has neither Copy nor Checkpoint; use --no-restarts")
	return nil
}

// isUp says whether a server can be called. The caller holds mu.
func (c *cluster) isUp(server int) bool {
	own := c.lives[server]
	return own != nil && own.raft.IsValid() && !own.isDown
}

// watched makes a call into the Raft, so that it is known if it never returns.
func (own *life) watched(what string, call func()) {
	since := time.Now()
	locked(func() { own.busy[&since] = what })
	call()
	locked(func() { delete(own.busy, &since) })
}

// invoke calls a method of the Raft, and converts the numbers among its arguments.
func (own *life) invoke(method string, values ...interface{}) (results []reflect.Value) {
	<-own.ready
	function := own.raft.MethodByName(method)
	if !function.IsValid() || function.Type().NumIn() != len(values) {
		giveUp("the Raft has no method " + method + " with the lab's parameters")
	}
	args := make([]reflect.Value, len(values))
	for i, each := range values {
		if args[i] = reflect.ValueOf(each); !args[i].Type().ConvertibleTo(function.Type().In(i)) {
			giveUp("the method " + method + " does not have the lab's parameters")
		}
		args[i] = args[i].Convert(function.Type().In(i))
	}
	own.watched(method, func() { results = function.Call(args) })
	return results
}
