// Package inspect reads a Raft's own data by reflection, so that an adapter converts nothing. Only
// one goroutine of a server runs at a time, so its caches need no locks.
package inspect

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"unsafe"
)

// readable returns an addressable field in a form that can be read even if it is private.
func readable(field reflect.Value) reflect.Value {
	return reflect.NewAt(field.Type(), unsafe.Pointer(field.UnsafeAddr())).Elem()
}

// addressable returns the value itself if it has an address, and otherwise a copy that has one.
func addressable(value reflect.Value) reflect.Value {
	if value.CanAddr() {
		return value
	}
	copied := reflect.New(value.Type()).Elem()
	copied.Set(value)
	return copied
}

// loaded returns the content of a type such as atomic.Int64, and any other value as it is.
func loaded(value reflect.Value) reflect.Value {
	if value.Kind() != reflect.Struct {
		return value
	}
	load, isKnown := loaders[value.Type()]
	if !isKnown {
		if strings.HasSuffix(value.Type().PkgPath(), "/atomic") {
			method, _ := reflect.PointerTo(value.Type()).MethodByName("Load")
			load = method.Func
		}
		loaders[value.Type()] = load
	}
	if !load.IsValid() {
		return value
	}
	content := load.Call([]reflect.Value{addressable(value).Addr()})[0]
	if content.Kind() == reflect.Interface {
		return content.Elem()
	}
	return content
}

// loaders has the method Load of each atomic type, and an invalid value for other structs.
var loaders = map[reflect.Type]reflect.Value{}

// concrete returns the value behind pointers, interfaces and atomics. It is invalid for nil.
func concrete(value reflect.Value) reflect.Value {
	for value = loaded(value); value.Kind() == reflect.Pointer || value.Kind() == reflect.Interface; {
		value = loaded(value.Elem())
	}
	return value
}

// Field returns the value at a path such as "log.entries", or nil if the path leads through nil. It
// calls visit for each struct on the way.
func Field(object any, path string, visit func(owner reflect.Value)) (any, error) {
	value := reflect.ValueOf(object)
	for name := range strings.SplitSeq(path, ".") {
		owner := concrete(value)
		if !owner.IsValid() {
			return nil, nil
		}
		var err error
		if value, err = part(owner, name, visit); err != nil {
			return nil, err
		}
	}
	if value = loaded(value); !value.IsValid() {
		return nil, nil
	}
	return value.Interface(), nil
}

type fieldName struct {
	owner reflect.Type
	name  string
}

var fieldIndexes = map[fieldName][]int{}

// part returns a field of a struct, or an element of a map or slice.
func part(owner reflect.Value, name string, visit func(reflect.Value)) (reflect.Value, error) {
	switch owner.Kind() {
	case reflect.Struct:
		indexes, isKnown := fieldIndexes[fieldName{owner.Type(), name}]
		if !isKnown {
			field, exists := owner.Type().FieldByName(name)
			if !exists {
				return owner, fmt.Errorf("%s has no field %q, but %s", owner.Type(), name, fieldNames(owner.Type()))
			}
			indexes = field.Index
			fieldIndexes[fieldName{owner.Type(), name}] = indexes
		}
		for _, index := range indexes { // several for a field of an embedded struct
			if owner = concrete(owner); !owner.IsValid() {
				break
			}
			owner = addressable(owner)
			visit(owner)
			owner = readable(owner.Field(index))
		}
		return owner, nil
	case reflect.Map:
		for key, element := range owner.Seq2() {
			if fmt.Sprint(key) == name {
				return element, nil
			}
		}
		return reflect.Value{}, nil
	case reflect.Slice, reflect.Array:
		if index, err := strconv.Atoi(name); err == nil && index >= 0 {
			if index >= owner.Len() {
				return reflect.Value{}, nil
			}
			return owner.Index(index), nil
		}
	}
	return owner, fmt.Errorf("%s has no part %q", owner.Type(), name)
}

func fieldNames(owner reflect.Type) string {
	names := make([]string, owner.NumField())
	for i := range names {
		names[i] = owner.Field(i).Name
	}
	return strings.Join(names, ", ")
}

var (
	lockFields = map[reflect.Type][]int{}
	// seenFree has the locks that were free at some time. Any other may be held for good, or by the
	// caller, and says nothing about the state.
	seenFree = map[unsafe.Pointer]bool{}
)

// IsLocked reports whether a goroutine holds a mutex of this addressable struct for writing.
func IsLocked(owner reflect.Value) (isLocked bool) {
	indexes, isKnown := lockFields[owner.Type()]
	if !isKnown {
		for i := range owner.NumField() {
			switch owner.Field(i).Type() {
			case reflect.TypeFor[sync.Mutex](), reflect.TypeFor[*sync.Mutex](),
				reflect.TypeFor[sync.RWMutex](), reflect.TypeFor[*sync.RWMutex]():
				indexes = append(indexes, i)
			}
		}
		lockFields[owner.Type()] = indexes
	}
	for _, index := range indexes {
		if field := reflect.Indirect(readable(owner.Field(index))); field.IsValid() {
			if lock := field.Addr(); isFree(lock.Interface()) {
				seenFree[lock.UnsafePointer()] = true
			} else if seenFree[lock.UnsafePointer()] {
				isLocked = true
			}
		}
	}
	return isLocked
}

func isFree(lock any) (isFree bool) {
	switch lock := lock.(type) {
	case *sync.Mutex:
		if isFree = lock.TryLock(); isFree {
			lock.Unlock()
		}
	case *sync.RWMutex:
		if isFree = lock.TryRLock(); isFree {
			lock.RUnlock()
		}
	}
	return isFree
}
