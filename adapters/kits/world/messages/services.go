// This file extracts the message types of a program's gRPC services, so that its traffic can be
// decoded without its .proto files. Services runs in a server's process, and reads the generated Go
// types by reflection. The resulting schema is sent to the process that records the traffic
// (protobuf.go).

package messages

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unsafe"
)

// A schema describes the gRPC services of a program, since Protocol Buffers do not describe themselves.
type schema struct {
	// Methods are found by methodKey. Nil marks a name that two different methods have.
	Methods  map[string]*method
	Messages [][]protoField
}

type method struct {
	Request, Reply int // in Messages
	IsStream       bool
}

type protoField struct {
	Name       string
	Number     uint64
	Encoding   string       // as in the struct tag: varint, zigzag32, fixed64, bytes and so on
	Kind       reflect.Kind // Struct for a message, Map for a map, and String for bytes too
	Message    int          // for a message, or the entries of a map
	IsRepeated bool
	IsInOneof  bool
	Names      map[int64]string // of an enum
}

func methodKey(service, name string) string { return plain(service) + "/" + plain(name) }

// typelinks is kept by the Go project for packages outside the standard library (go.dev/issue/67401).
//
//go:linkname typelinks reflect.typelinks
func typelinks() (sections []unsafe.Pointer, offsets [][]int32)

// Services describes the gRPC services of this program, for Recorder.Describe. Call it after the
// program's packages are initialised.
//
// It reads the generated types by reflection. So it works with each generator and each release of
// grpc-go, and the kit depends on none.
func Services() []byte {
	d := describer{schema: schema{Methods: map[string]*method{}}, numbers: map[reflect.Type]int{}}
	var servers []reflect.Type
	// Search the types that the linker lists for the services' interfaces and the cases of oneofs.
	sections, offsets := typelinks()
	for i, section := range sections {
		for _, offset := range offsets[i] {
			var value any
			*(*unsafe.Pointer)(unsafe.Pointer(&value)) = unsafe.Add(section, offset) // its type word
			switch t := reflect.TypeOf(value); {
			case t.Kind() != reflect.Pointer:
			case t.Elem().Kind() == reflect.Interface && strings.HasSuffix(t.Elem().Name(), "Server"):
				servers = append(servers, t.Elem())
			case t.Elem().Kind() == reflect.Struct && t.Elem().NumField() == 1:
				d.wrappers = append(d.wrappers, t)
			}
		}
	}
	for _, server := range servers {
		for i := range server.NumMethod() {
			d.addMethod(strings.TrimSuffix(server.Name(), "Server"), server.Method(i))
		}
	}
	text, _ := json.Marshal(d.schema)
	return text
}

type describer struct {
	schema
	numbers map[reflect.Type]int
	// wrappers has the types that may be a case of a oneof.
	wrappers []reflect.Type
}

func isMessage(t reflect.Type) bool {
	return t != nil && t.Kind() == reflect.Pointer && t.Elem().Kind() == reflect.Struct
}

// addMethod adds a method of a generated server: M(ctx, *Request) (*Reply, error), M(stream) error,
// or M(*Request, stream) error.
func (d *describer) addMethod(service string, m reflect.Method) {
	var request, reply reflect.Type
	t := m.Type
	isStream := t.NumOut() == 1 && t.NumIn() > 0 && t.In(t.NumIn()-1).Kind() == reflect.Interface
	if isStream {
		stream := t.In(t.NumIn() - 1)
		request = t.In(0)
		for i := range stream.NumMethod() {
			switch m := stream.Method(i); {
			case m.Name == "Recv" && m.Type.NumOut() == 2:
				request = m.Type.Out(0)
			case (m.Name == "Send" || m.Name == "SendAndClose") && m.Type.NumIn() == 1:
				reply = m.Type.In(0)
			}
		}
	} else if t.NumIn() == 2 && t.NumOut() == 2 {
		request, reply = t.In(1), t.Out(0)
	}
	if isMessage(request) && isMessage(reply) {
		key, found := methodKey(service, m.Name), &method{d.message(request.Elem()), d.message(reply.Elem()), isStream}
		if other, isTaken := d.Methods[key]; isTaken && (other == nil || *other != *found) {
			found = nil
		}
		d.Methods[key] = found
	}
}

func (d *describer) message(t reflect.Type) int {
	if number, ok := d.numbers[t]; ok {
		return number
	}
	number := len(d.Messages)
	d.numbers[t], d.Messages = number, append(d.Messages, nil)
	var fields []protoField
	for i := range t.NumField() {
		f := t.Field(i)
		if f.Tag.Get("protobuf") != "" {
			fields = append(fields, d.field(f.Type, f.Tag, "protobuf"))
		}
		if f.Tag.Get("protobuf_oneof") == "" || f.Type.Kind() != reflect.Interface {
			continue
		}
		for _, wrapper := range d.wrappers {
			if inner := wrapper.Elem().Field(0); inner.Tag.Get("protobuf") != "" && wrapper.Implements(f.Type) {
				fields = append(fields, d.field(inner.Type, inner.Tag, "protobuf"))
				fields[len(fields)-1].IsInOneof = true
			}
		}
	}
	d.Messages[number] = fields
	return number
}

// field reads a tag such as `protobuf:"varint,1,opt,name=term,proto3"`.
func (d *describer) field(t reflect.Type, tag reflect.StructTag, key string) protoField {
	parts := append(strings.Split(tag.Get(key), ","), "")
	f := protoField{Encoding: parts[0], IsRepeated: slices.Contains(parts, "rep")}
	f.Number, _ = strconv.ParseUint(parts[1], 10, 32)
	for _, part := range parts {
		if name, ok := strings.CutPrefix(part, "name="); ok {
			f.Name = name
		}
	}
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if f.IsRepeated && t.Kind() == reflect.Slice {
		if t = t.Elem(); t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
	}
	switch f.Kind = t.Kind(); {
	case f.Kind == reflect.Map:
		entry := []protoField{d.field(t.Key(), tag, "protobuf_key"), d.field(t.Elem(), tag, "protobuf_val")}
		f.Message, d.Messages = len(d.Messages), append(d.Messages, entry)
	case f.Kind == reflect.Struct && reflect.PointerTo(t).Implements(reflect.TypeFor[interface{ ProtoMessage() }]()):
		f.Message = d.message(t)
	case f.Encoding == "bytes":
		f.Kind = reflect.String
	case f.Kind == reflect.Int32 && strings.Contains(tag.Get(key), ",enum="):
		f.Names = enumNames(t)
	}
	return f
}

// enumNames returns the names of an enum's small values.
func enumNames(t reflect.Type) map[int64]string {
	names, value := map[int64]string{}, reflect.New(t).Elem()
	for n := range int64(64) {
		value.SetInt(n)
		if name := fmt.Sprint(value.Interface()); name != strconv.FormatInt(n, 10) {
			names[n] = name
		}
	}
	return names
}
