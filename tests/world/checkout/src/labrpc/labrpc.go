// Package labrpc is a small network of our own, with the part of the lab's interface that
// raft-ref lab relies on: ClientEnd.Call, MakeService and Service.
package labrpc

import (
	"bytes"
	"encoding/gob"
	"math/rand"
	"reflect"
	"strings"
	"time"
)

// A ClientEnd leads to the service that Route returns, or nowhere while that is nil.
type ClientEnd struct{ Route func() *Service }

// A Service is a receiver of calls.
type Service struct{ receiver reflect.Value }

func MakeService(receiver interface{}) *Service { return &Service{reflect.ValueOf(receiver)} }

func (end *ClientEnd) Call(name string, args interface{}, reply interface{}) bool {
	var carried bytes.Buffer
	must(gob.NewEncoder(&carried).Encode(args))
	time.Sleep(time.Duration(rand.Intn(20)) * time.Millisecond)
	service := end.Route()
	if service == nil {
		return false
	}
	parts := strings.Split(name, ".")
	if service.receiver.Elem().Type().Name() != parts[0] {
		panic("unknown service " + parts[0])
	}
	handler := service.receiver.MethodByName(parts[1])
	in, out := reflect.New(handler.Type().In(0)), reflect.New(handler.Type().In(1).Elem())
	must(gob.NewDecoder(&carried).DecodeValue(in))
	handler.Call([]reflect.Value{in.Elem(), out})
	must(gob.NewEncoder(&carried).EncodeValue(out))
	time.Sleep(time.Duration(rand.Intn(20)) * time.Millisecond)
	if end.Route() != service {
		return false
	}
	must(gob.NewDecoder(&carried).Decode(reply))
	return true
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
