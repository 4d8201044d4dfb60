// The fingerprint: a hash of all fields of the server and its node, also of those that a fork adds.

package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// unhashed has the fields that are left out, as type.field.
var unhashed = map[string]bool{
	// These are constant, or have no influence.
	"server.settings": true, "volatile.out": true, "MemoryStorage.Mutex": true, "MemoryStorage.callStats": true,
	"raft.randomizedElectionTimeout": true, "raft.logger": true, "raftLog.logger": true, "unstable.logger": true,
	// These are hashed elsewhere. A waiting message counts once, or each repeated request would lead
	// to a new state while the disk is busy.
	"raftLog.storage": true, "Ready.Messages": true,
	"raft.msgs": true, "raft.msgsAfterAppend": true, "volatile.stamps": true,
}

// scratch is reused, to save allocations.
var scratch []byte

func (s *server) Fingerprint() string {
	scratch = appendValue(scratch[:0], reflect.ValueOf(s))
	scratch = appendValue(scratch, reflect.ValueOf(s.nextMessages()))
	for _, m := range s.unsentResponses() {
		if get(m.To) == s.config.ID {
			scratch = appendValue(scratch, reflect.ValueOf(m))
		}
	}
	sum := sha256.Sum256(scratch)
	return base64.StdEncoding.EncodeToString(sum[:15])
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
		out = binary.AppendVarint(out, int64(value.Len()))
		for i := range value.Len() {
			out = appendValue(out, value.Index(i))
		}
		return out
	case reflect.Map:
		return appendMap(out, value)
	case reflect.Func, reflect.Chan:
		return out
	}
	return appendScalar(out, value)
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
