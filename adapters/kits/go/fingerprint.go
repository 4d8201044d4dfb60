// This file computes fingerprints: encodings of a server's whole state, by which the checker
// raft-ref recognizes a state of the Raft library under test that it has explored before. They are
// made by reflection, and so cover private fields, and those that a later version of the library
// adds.

package kit

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"
	"reflect"
	"slices"
	"strings"
	"unsafe"
)

// Fingerprinter encodes all that a value reaches, apart from functions, channels, locks, times,
// loggers and sources of randomness. A Host has its own; the type is exported for adapters that
// implement protocol.Server.
type Fingerprinter struct {
	ignored []string
	// fields has the indexes of the fields that count, for each type of struct.
	fields map[reflect.Type][]int
	// messageType is the type of a host's messages, which a library may queue in the order of a map.
	messageType reflect.Type
	receiverOf  func(message unsafe.Pointer) uint64
	// path has the pointers that lead to the current value, so that a cycle ends.
	path   []reference
	buffer []byte
}

type reference struct {
	address unsafe.Pointer
	typ     reflect.Type
}

// statelessPackages have no type whose content a deterministic server depends on.
var statelessPackages = []string{"log", "log/slog", "math/rand", "math/rand/v2", "os", "time"}

// NewFingerprinter returns a Fingerprinter that also ignores these fields: "field" or "type.field".
func NewFingerprinter(ignored ...string) *Fingerprinter {
	return &Fingerprinter{ignored: ignored, fields: map[reflect.Type][]int{}}
}

// hostFingerprinter returns the Fingerprinter for a library's nodes and their hosts.
func hostFingerprinter[M, E any](ignored []string, describe func(M) Message[E]) *Fingerprinter {
	f := NewFingerprinter(ignored...)
	f.fields[reflect.TypeFor[Host[M, E]]()], f.fields[reflect.TypeFor[Settings]()] = nil, nil // a node points to these
	f.messageType, f.receiverOf = reflect.TypeFor[M](), func(message unsafe.Pointer) uint64 {
		defer func() { _ = recover() }() // a library's queue may hold what is never sent, such as nil
		return describe(*(*M)(message)).To
	}
	return f
}

// Of returns the encoding of the values.
func (f *Fingerprinter) Of(values ...any) string {
	f.buffer = f.buffer[:0]
	f.path = f.path[:0]
	for _, value := range values {
		f.buffer = f.appendValue(f.buffer, reflect.ValueOf(value))
	}
	return string(f.buffer)
}

func (f *Fingerprinter) appendValue(out []byte, value reflect.Value) []byte {
	switch value.Kind() {
	case reflect.Pointer:
		if !f.enter(value) {
			return appendBool(append(out, 0), value.IsNil())
		}
		out = f.appendValue(append(out, 1), value.Elem())
		f.leave()
		return out
	case reflect.Interface:
		if value.IsNil() {
			return append(out, 0)
		}
		return f.appendValue(append(out, value.Elem().Type().String()...), value.Elem())
	case reflect.Struct:
		for _, i := range f.fieldsOf(value.Type()) {
			out = f.appendValue(out, value.Field(i))
		}
		return out
	case reflect.Slice, reflect.Array:
		return f.appendList(out, value)
	case reflect.Map:
		return appendPairs(binary.AppendUvarint(out, uint64(value.Len())), value, f.appendValue)
	case reflect.Func, reflect.Chan, reflect.UnsafePointer, reflect.Invalid:
		return out
	}
	return appendScalar(out, value)
}

// enter adds a pointer to the path, and reports whether it leads to a value that is not on it.
func (f *Fingerprinter) enter(pointer reflect.Value) bool {
	target := reference{pointer.UnsafePointer(), pointer.Type()}
	if pointer.IsNil() || slices.Contains(f.path, target) {
		return false
	}
	f.path = append(f.path, target)
	return true
}

func (f *Fingerprinter) leave() { f.path = f.path[:len(f.path)-1] }

// longestQueue is the length up to which a list is encoded in full. Of a longer list of entries or
// messages, only the length and queueEnd elements at either end count: of 100 entries, the first
// and the last four. Otherwise each step would visit the thousands of entries of a burst of
// commands. No exhaustive search has such a list, and the State has the whole log.
const longestQueue, queueEnd = 64, 4

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// appendList encodes a slice or an array. A slice of numbers is copied as raw memory, or is reduced
// to two checksums if it is long.
func (f *Fingerprinter) appendList(out []byte, list reflect.Value) []byte {
	length := list.Len()
	item := list.Type().Elem()
	out = binary.AppendUvarint(out, uint64(length))
	if item.Kind() == reflect.Func {
		return out
	}
	// A short queue of messages is grouped by receiver, since its order may come from a map.
	if item == f.messageType && list.Kind() == reflect.Slice && length > 1 && length <= 4*maxUnflushed {
		return f.appendMessages(out, list)
	}
	if length > 0 && list.Kind() == reflect.Slice && f.isNumeric(list.Index(0)) {
		memory := unsafe.Slice((*byte)(list.UnsafePointer()), length*int(item.Size()))
		if length <= longestQueue {
			return append(out, memory...)
		}
		return binary.AppendUvarint(out, uint64(crc32.ChecksumIEEE(memory))<<32|uint64(crc32.Checksum(memory, castagnoli)))
	}
	for i := 0; i < length; i++ {
		if i == queueEnd && length > longestQueue {
			i = length - queueEnd
		}
		out = f.appendValue(out, list.Index(i))
	}
	return out
}

// appendMessages encodes messages by receiver, in the order in which the kit would send them.
func (f *Fingerprinter) appendMessages(out []byte, list reflect.Value) []byte {
	byReceiver := map[uint64][]byte{}
	for i := range list.Len() {
		to := f.receiverOf(list.Index(i).Addr().UnsafePointer())
		byReceiver[to] = f.appendValue(byReceiver[to], list.Index(i))
	}
	for _, to := range IDs(byReceiver) {
		out = append(out, byReceiver[to]...)
	}
	return out
}

// isNumeric reports whether a value is an integer or a struct of uint64s that all count, and so has
// neither pointers nor padding.
func (f *Fingerprinter) isNumeric(value reflect.Value) bool {
	if value.Kind() != reflect.Struct {
		return value.CanUint() || value.CanInt()
	}
	for i := range value.NumField() {
		if value.Field(i).Kind() != reflect.Uint64 {
			return false
		}
	}
	return len(f.fieldsOf(value.Type())) == value.NumField()
}

func appendScalar(out []byte, value reflect.Value) []byte {
	switch {
	case value.CanUint():
		return binary.AppendUvarint(out, value.Uint())
	case value.CanInt():
		return binary.AppendUvarint(out, uint64(value.Int()))
	case value.CanFloat():
		return binary.AppendUvarint(out, math.Float64bits(value.Float()))
	case value.Kind() == reflect.String:
		return append(binary.AppendUvarint(out, uint64(value.Len())), value.String()...)
	case value.Kind() == reflect.Bool:
		return appendBool(out, value.Bool())
	}
	return fmt.Appendln(out, value)
}

func appendBool(out []byte, isTrue bool) []byte {
	if isTrue {
		return append(out, 1)
	}
	return append(out, 0)
}

// appendPairs encodes the pairs of a map in sorted order, since Go iterates in a random order.
func appendPairs(out []byte, value reflect.Value, encode func([]byte, reflect.Value) []byte) []byte {
	start := len(out)
	pairs := make([][]byte, 0, 8)
	for iterator := value.MapRange(); iterator.Next(); {
		from := len(out)
		out = encode(encode(out, iterator.Key()), iterator.Value())
		pairs = append(pairs, out[from:])
	}
	slices.SortFunc(pairs, bytes.Compare)
	return append(out[:start], bytes.Join(pairs, nil)...)
}

// typeName returns the name of a type without its type arguments.
func typeName(typ reflect.Type) string {
	name, _, _ := strings.Cut(typ.Name(), "[")
	return name
}

// fieldsOf returns the indexes of the fields of a struct that count.
func (f *Fingerprinter) fieldsOf(typ reflect.Type) []int {
	indexes, isKnown := f.fields[typ]
	if isKnown {
		return indexes
	}
	ignored := f.ignored
	// In the kit's own types, an adapter's bare field names could match by accident. So only names
	// with a type count there, along with the kit's own list.
	if typ.PkgPath() == reflect.TypeFor[Fingerprinter]().PkgPath() {
		ignored = append(slices.DeleteFunc(slices.Clone(ignored), func(name string) bool { return !strings.Contains(name, ".") }), notCompared...)
	}
	if typ.PkgPath() != "sync" && !slices.Contains(statelessPackages, typ.PkgPath()) {
		for i := range typ.NumField() {
			field := typ.Field(i)
			isIgnored := slices.Contains(ignored, field.Name) || slices.Contains(ignored, typeName(typ)+"."+field.Name)
			if !isIgnored && !isProtobufCache(typ, field) && !strings.HasSuffix(field.Type.String(), "Logger") {
				indexes = append(indexes, i)
			}
		}
	}
	f.fields[typ] = indexes
	return indexes
}

// difference returns the innermost field in which two values differ, as "type.field", or "".
func (f *Fingerprinter) difference(a, b any) string {
	f.path = f.path[:0]
	return f.differingField(reflect.ValueOf(a), reflect.ValueOf(b))
}

func (f *Fingerprinter) differingField(a, b reflect.Value) string {
	if !a.IsValid() || !b.IsValid() || a.Type() != b.Type() {
		return ""
	}
	switch a.Kind() {
	case reflect.Interface:
		return f.differingField(a.Elem(), b.Elem())
	case reflect.Pointer:
		depth := len(f.path)
		defer func() { f.path = f.path[:depth] }()
		if f.enter(a) && f.enter(b) {
			return f.differingField(a.Elem(), b.Elem())
		}
	case reflect.Struct:
		for _, i := range f.fieldsOf(a.Type()) {
			if !bytes.Equal(f.appendValue(nil, a.Field(i)), f.appendValue(nil, b.Field(i))) {
				return cmp.Or(f.differingField(a.Field(i), b.Field(i)), typeName(a.Type())+"."+a.Type().Field(i).Name)
			}
		}
	}
	return ""
}
