// This file lets an adapter read and set private fields of the Raft library that it connects to the
// checker raft-ref. Few libraries export all that a check needs, such as the counters of their
// timers. A field is found once by reflection, and then reached by its offsets, since that happens
// at every step.

package kit

import (
	"fmt"
	"reflect"
	"strings"
	"unsafe"

	"raftref/kit/protocol"
)

// Field returns a function that finds a field, even a private field, in the struct to which its
// argument points. Keep it in a variable of your package:
//
//	var elapsed = kit.Field[int]("raft.electionElapsed")
//	*elapsed(rawNode) = 0
//
// If the field's type is private, T may be its underlying type, or reflect.Value for reading.
func Field[T any](path string) func(owner any) *T {
	var ownerType, fieldType reflect.Type
	var offsets []uintptr // with a pointer to follow between each two
	isReflected := reflect.TypeFor[T]() == reflect.TypeFor[reflect.Value]()
	return func(owner any) *T {
		if typ := reflect.TypeOf(owner); typ != ownerType {
			offsets, fieldType = findField(typ, path)
			if wanted := reflect.TypeFor[T](); fieldType == nil || !isReflected && !hasLayoutOf(fieldType, wanted) {
				panic(MissingField(typ, path, wanted))
			}
			ownerType = typ
		}
		address := unsafe.Add(reflect.ValueOf(owner).UnsafePointer(), offsets[0])
		for _, offset := range offsets[1:] {
			address = unsafe.Add(*(*unsafe.Pointer)(address), offset)
		}
		if isReflected {
			value := reflect.NewAt(fieldType, address).Elem()
			return any(&value).(*T)
		}
		return (*T)(address)
	}
}

// MissingField returns the error for a field that a library lacks. An adapter may replace it.
var MissingField = func(owner reflect.Type, path string, wanted reflect.Type) protocol.AdapterError {
	return protocol.AdapterError(fmt.Sprintf("%v has no field %s of type %v: correct that call of kit.Field", owner, path, wanted))
}

func hasLayoutOf(typ, other reflect.Type) bool {
	return reflect.PointerTo(typ).ConvertibleTo(reflect.PointerTo(other))
}

// findField returns the offsets that lead to a field, and its type; nil if there is no such field.
func findField(owner reflect.Type, path string) ([]uintptr, reflect.Type) {
	if owner.Kind() != reflect.Pointer {
		return nil, nil
	}
	offsets, within := []uintptr{0}, owner.Elem()
	followPointer := func() {
		if within.Kind() == reflect.Pointer {
			offsets, within = append(offsets, 0), within.Elem()
		}
	}
	for name := range strings.SplitSeq(path, ".") {
		followPointer()
		if within.Kind() != reflect.Struct {
			return nil, nil
		}
		found, exists := within.FieldByName(name)
		if !exists {
			return nil, nil
		}
		for _, i := range found.Index { // several, if it belongs to an embedded struct
			followPointer()
			offsets[len(offsets)-1] += within.Field(i).Offset
			within = within.Field(i).Type
		}
	}
	return offsets, within
}
