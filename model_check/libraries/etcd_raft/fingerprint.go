// The fingerprint: all fields of the server and its node, also of those that a fork adds.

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
	"server.settings": true, "volatile.out": true, "MemoryStorage.Mutex": true, "MemoryStorage.callStats": true,
	"raft.randomizedElectionTimeout": true, "raft.logger": true, "raftLog.logger": true, "unstable.logger": true,
	// These are in the State or elsewhere. A waiting message counts once, or each repeated request
	// would lead to a new state while the disk is busy.
	"raftLog.storage": true, "Ready.Messages": true, "write.messages": true, "outline.log": true, "volatile.stable": true,
	"raft.msgs": true, "raft.msgsAfterAppend": true, "volatile.stamps": true,
}

// scratch is reused, to save allocations.
var scratch []byte

func (s *server) Fingerprint() string {
	scratch = appendValue(scratch[:0], reflect.ValueOf(s))
	isForOther := func(m pbMessage) bool { return get(m.To) != s.config.ID }
	own := slices.DeleteFunc(slices.Clone(s.unsentResponses()), isForOther)
	return string(appendValue(scratch, reflect.ValueOf(own)))
}

// appendValue encodes a value. It follows pointers, and sorts maps.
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

// A longer queue of entries or messages counts by its length and its ends, or each step of a burst
// would visit all of it. No exploration has such a queue, and the State has the whole log.
const longestQueue, queueEnd = 64, 4

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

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

// isNumeric tells whether a type has neither pointers nor padding.
func isNumeric(of reflect.Type) bool {
	if of.Kind() != reflect.Struct {
		return of.Kind() == reflect.Uint8 || of.Kind() == reflect.Uint64
	}
	for i := range of.NumField() {
		if of.Field(i).Type.Kind() != reflect.Uint64 {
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

func appendMap(out []byte, value reflect.Value) []byte {
	out = binary.AppendVarint(out, int64(value.Len()))
	start, pairs := len(out), make([][]byte, 0, 8)
	for each := value.MapRange(); each.Next(); {
		from := len(out)
		out = appendValue(appendValue(out, each.Key()), each.Value())
		pairs = append(pairs, out[from:])
	}
	slices.SortFunc(pairs, bytes.Compare)
	return append(out[:start], bytes.Join(pairs, nil)...)
}

var fieldsByType = map[reflect.Type][]int{}

func hashedFields(of reflect.Type) []int {
	indexes, isKnown := fieldsByType[of]
	if !isKnown {
		isProtobuf := strings.HasSuffix(of.PkgPath(), "/raftpb") // its private fields are caches
		for i := range of.NumField() {
			if field := of.Field(i); !unhashed[of.Name()+"."+field.Name] && (field.IsExported() || !isProtobuf) {
				indexes = append(indexes, i)
			}
		}
		fieldsByType[of] = indexes
	}
	return indexes
}
