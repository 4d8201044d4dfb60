// This file computes a server's fingerprint, by which the checker raft-ref recognizes a state that
// it has explored before. The fingerprint encodes the internal fields of the library's node and of
// the application around it. It finds them by reflection, and so covers fields that a fork adds.

package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"reflect"
	"slices"
	"strings"
	"unsafe"
)

// unhashed has the fields that are left out, as type.field.
var unhashed = map[string]bool{
	// These are constant, or have no influence.
	"server.settings": true, "MemoryStorage.Mutex": true, "MemoryStorage.callStats": true,
	"raft.randomizedElectionTimeout": true, "raft.logger": true, "raftLog.logger": true, "unstable.logger": true,
	// These are in the State or elsewhere. A waiting message counts once, or each repeated request
	// would lead to a new state while the disk is busy.
	"raftLog.storage": true, "Ready.Messages": true, "write.messages": true, "volatile.stable": true,
	"write.responses": true, "raft.msgs": true, "raft.msgsAfterAppend": true, "volatile.node": true, "volatile.current": true,
	// These only serve checks, and would tell apart states that behave alike.
	"write.checksum": true, "monitor.handedOut": true, "monitor.lastSent": true, "monitor.lastSentSum": true,
}

// scratch is the buffer for the encoding. It is reused to save allocations.
var scratch []byte

// Fingerprint returns the encoding of the server, and of the queued responses to itself.
func (s *server) Fingerprint() string {
	scratch = appendValue(scratch[:0], reflect.ValueOf(s))
	for _, w := range s.writes {
		scratch = s.appendResponses(scratch, w.responses)
	}
	return string(s.appendResponses(scratch, s.unsentResponses()))
}

// appendResponses encodes whether there are responses, and those for this server. Responses move from
// the node to a write, so both must count alike, or equal fingerprints would have unequal successors.
func (s *server) appendResponses(out []byte, responses []pbMessage) []byte {
	isForOther := func(m pbMessage) bool { return get(m.To) != s.config.ID }
	out = append(out, byte(min(len(responses), 1)))
	return appendValue(out, reflect.ValueOf(slices.DeleteFunc(slices.Clone(responses), isForOther)))
}

// encoding returns the encoding of any value.
func encoding(value any) string { return string(appendValue(nil, reflect.ValueOf(value))) }

// appendValue appends the encoding of a value to out. It follows pointers, and sorts maps.
func appendValue(out []byte, value reflect.Value) []byte {
	switch value.Kind() {
	case reflect.Pointer, reflect.Interface:
		if value.IsNil() {
			return append(out, 0)
		}
		return appendValue(append(out, 1), value.Elem())
	case reflect.Struct:
		for _, i := range hashedFields(value.Type()) {
			out = appendValue(out, value.Field(i))
		}
		return out
	case reflect.Slice, reflect.Array:
		return appendList(out, value)
	case reflect.Map:
		return appendMap(out, value)
	case reflect.Func, reflect.Chan:
		return out
	}
	return appendScalar(out, value)
}

// longestQueue is the length up to which a list is encoded in full. Of a longer list of entries or
// messages, only the length and queueEnd elements at either end count: of 100 entries, the first
// and the last four. Otherwise each step would visit the thousands of entries of a burst of
// commands. No exhaustive search has such a list, and the State has the whole log.
const longestQueue, queueEnd = 64, 4

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// appendList encodes a slice or an array. A slice of numbers is copied as raw memory, or is reduced
// to two checksums if it is long.
func appendList(out []byte, list reflect.Value) []byte {
	length, item := list.Len(), list.Type().Elem()
	out = binary.AppendVarint(out, int64(length))
	if length > 0 && list.Kind() == reflect.Slice && isNumeric(item) {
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
		out = appendValue(out, list.Index(i))
	}
	return out
}

// isNumeric reports whether a type is a byte, a uint64 or a struct of uint64s, and so has neither
// pointers nor padding.
func isNumeric(typ reflect.Type) bool {
	if typ.Kind() != reflect.Struct {
		return typ.Kind() == reflect.Uint8 || typ.Kind() == reflect.Uint64
	}
	for i := range typ.NumField() {
		if typ.Field(i).Type.Kind() != reflect.Uint64 {
			return false
		}
	}
	return true
}

func appendScalar(out []byte, value reflect.Value) []byte {
	switch {
	case value.CanUint():
		return binary.AppendUvarint(out, value.Uint())
	case value.CanInt():
		return binary.AppendVarint(out, value.Int())
	case value.Kind() == reflect.String:
		return append(binary.AppendVarint(out, int64(value.Len())), value.String()...)
	case value.Kind() != reflect.Bool:
		return fmt.Appendln(out, value)
	case value.Bool():
		return append(out, 1)
	}
	return append(out, 0)
}

// appendMap encodes the pairs of a map in sorted order, since Go iterates in a random order.
func appendMap(out []byte, value reflect.Value) []byte {
	out = binary.AppendVarint(out, int64(value.Len()))
	start, pairs := len(out), make([][]byte, 0, 8)
	for iterator := value.MapRange(); iterator.Next(); {
		from := len(out)
		out = appendValue(appendValue(out, iterator.Key()), iterator.Value())
		pairs = append(pairs, out[from:])
	}
	slices.SortFunc(pairs, bytes.Compare)
	return append(out[:start], bytes.Join(pairs, nil)...)
}

// fieldsByType caches the results of hashedFields.
var fieldsByType = map[reflect.Type][]int{}

// hashedFields returns the indexes of the fields of a struct type that count for the fingerprint.
func hashedFields(typ reflect.Type) []int {
	indexes, isKnown := fieldsByType[typ]
	if !isKnown {
		isProtobuf := strings.HasSuffix(typ.PkgPath(), "/raftpb") // its private fields are caches
		for i := range typ.NumField() {
			if field := typ.Field(i); !unhashed[typ.Name()+"."+field.Name] && (field.IsExported() || !isProtobuf) {
				indexes = append(indexes, i)
			}
		}
		fieldsByType[typ] = indexes
	}
	return indexes
}
