// This file serializes a library's messages by reflection, so that the author of an adapter need not.
// raft-ref holds each message in flight as text, and compares those texts. So the encoding includes
// private fields, and unlike many wire formats it gives equal bytes for equal maps.

package kit

import (
	"encoding/binary"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"

	"raftref/kit/protocol"
)

const foreignPayload = protocol.AdapterError("this adapter has not made the payload of a message")

type codec struct {
	// types has the types that an interface can hold.
	types  []reflect.Type
	fields map[reflect.Type][]int
}

func newCodec(values []any) *codec {
	c := &codec{fields: map[reflect.Type][]int{}}
	for _, value := range values {
		c.types = append(c.types, reflect.TypeOf(value))
	}
	return c
}

// isProtobufCache reports whether a field only serves the generated code of a message.
func isProtobufCache(within reflect.Type, field reflect.StructField) bool {
	// Each generated struct has sizeCache, or XXX_sizecache in old versions. In protobuf's opaque
	// API, the private fields named xxx_hidden_ hold the content.
	_, isGenerated := within.FieldByName("sizeCache")
	return isGenerated && !field.IsExported() && !strings.HasPrefix(field.Name, "xxx_hidden_") || field.Name == "XXX_sizecache"
}

// fieldsOf returns the indexes of the fields that a real network would carry.
func (c *codec) fieldsOf(typ reflect.Type) []int {
	indexes, isKnown := c.fields[typ]
	if !isKnown {
		for i := range typ.NumField() {
			if !isProtobufCache(typ, typ.Field(i)) {
				indexes = append(indexes, i)
			}
		}
		c.fields[typ] = indexes
	}
	return indexes
}

// encode appends a value to out. What can be nil begins with a number that is 0 for nil.
func (c *codec) encode(out []byte, value reflect.Value) []byte {
	switch value.Kind() {
	case reflect.Struct:
		for _, i := range c.fieldsOf(value.Type()) {
			out = c.encode(out, value.Field(i))
		}
		return out
	case reflect.Array:
		return c.encodeItems(out, value)
	case reflect.Pointer, reflect.Interface, reflect.Slice, reflect.Map, reflect.Func, reflect.Chan, reflect.UnsafePointer:
		if value.IsNil() {
			return append(out, 0)
		}
		return c.encodeReference(out, value)
	}
	return appendScalar(out, value)
}

func (c *codec) encodeReference(out []byte, value reflect.Value) []byte {
	switch value.Kind() {
	case reflect.Pointer:
		return c.encode(append(out, 1), value.Elem())
	case reflect.Slice:
		out = binary.AppendUvarint(out, uint64(value.Len()+1))
		if value.Type().Elem().Kind() == reflect.Uint8 {
			return append(out, value.Bytes()...)
		}
		return c.encodeItems(out, value)
	case reflect.Map:
		return appendPairs(binary.AppendUvarint(out, uint64(value.Len()+1)), value, c.encode)
	case reflect.Interface:
		if i := slices.Index(c.types, value.Elem().Type()); i >= 0 {
			return c.encode(binary.AppendUvarint(out, uint64(i+1)), value.Elem())
		}
		panic(protocol.AdapterError(fmt.Sprintf("a message has a %v in an interface: add such a value to Library.Types", value.Elem().Type())))
	}
	panic(protocol.AdapterError(fmt.Sprintf("a message has a %v, which no network can carry: clear it before Send", value.Type())))
}

func (c *codec) encodeItems(out []byte, list reflect.Value) []byte {
	for i := range list.Len() {
		out = c.encode(out, list.Index(i))
	}
	return out
}

// readable returns the fields that encode covers as JSON data. Unlike encoding/json, it includes
// private fields, and ignores tags such as omitempty, which would hide a nil slice.
func (c *codec) readable(value reflect.Value) any {
	switch kind := value.Kind(); {
	case !value.IsValid() || (kind == reflect.Slice || kind == reflect.Map) && value.IsNil():
		return nil
	case kind == reflect.Pointer || kind == reflect.Interface:
		return c.readable(value.Elem())
	case kind == reflect.Struct:
		fields := protocol.Fields{}
		for _, i := range c.fieldsOf(value.Type()) {
			fields[value.Type().Field(i).Name] = c.readable(value.Field(i))
		}
		return fields
	case kind == reflect.Map:
		pairs := protocol.Fields{}
		for iterator := value.MapRange(); iterator.Next(); {
			pairs[fmt.Sprint(iterator.Key())] = c.readable(iterator.Value())
		}
		return pairs
	case kind == reflect.Slice || kind == reflect.Array:
		items := make([]any, value.Len())
		for i := range items {
			items[i] = c.readable(value.Index(i))
		}
		return items
	case value.CanUint():
		return value.Uint()
	case value.CanInt():
		return value.Int()
	}
	return fmt.Sprint(value)
}

// input is the unread rest of a payload.
type input []byte

func (in *input) number() uint64 {
	number, size := binary.Uvarint(*in)
	if size <= 0 {
		panic(foreignPayload)
	}
	*in = (*in)[size:]
	return number
}

func (in *input) bytes(count uint64) (taken []byte) {
	if count > uint64(len(*in)) {
		panic(foreignPayload)
	}
	taken, *in = (*in)[:count:count], (*in)[count:]
	return taken
}

// decode reads a value into a target that is addressable and zero.
func (c *codec) decode(in *input, target reflect.Value) {
	if !target.CanSet() { // a private field
		target = reflect.NewAt(target.Type(), target.Addr().UnsafePointer()).Elem()
	}
	switch target.Kind() {
	case reflect.Struct:
		for _, i := range c.fieldsOf(target.Type()) {
			c.decode(in, target.Field(i))
		}
	case reflect.Array:
		c.decodeItems(in, target)
	default:
		if number := in.number(); number != 0 {
			c.decodeAfter(number, in, target)
		}
	}
}

// decodeAfter reads the rest of a value that begins with a number other than 0.
func (c *codec) decodeAfter(number uint64, in *input, target reflect.Value) {
	switch kind, typ := target.Kind(), target.Type(); {
	case target.CanUint():
		target.SetUint(number)
	case target.CanInt():
		target.SetInt(int64(number))
	case target.CanFloat():
		target.SetFloat(math.Float64frombits(number))
	case kind == reflect.Bool:
		target.SetBool(true)
	case kind == reflect.String:
		target.SetString(string(in.bytes(number)))
	case kind == reflect.Pointer:
		target.Set(reflect.New(typ.Elem()))
		c.decode(in, target.Elem())
	case kind == reflect.Slice && typ.Elem().Kind() == reflect.Uint8:
		target.SetBytes(in.bytes(number - 1))
	case kind == reflect.Slice:
		target.Set(reflect.MakeSlice(typ, int(number-1), int(number-1)))
		c.decodeItems(in, target)
	case kind == reflect.Map:
		target.Set(reflect.MakeMap(typ))
		for range number - 1 {
			target.SetMapIndex(c.decodeNew(in, typ.Key()), c.decodeNew(in, typ.Elem()))
		}
	case kind == reflect.Interface && number <= uint64(len(c.types)):
		target.Set(c.decodeNew(in, c.types[number-1]))
	default:
		panic(foreignPayload)
	}
}

func (c *codec) decodeNew(in *input, typ reflect.Type) reflect.Value {
	value := reflect.New(typ).Elem()
	c.decode(in, value)
	return value
}

func (c *codec) decodeItems(in *input, list reflect.Value) {
	for i := range list.Len() {
		c.decode(in, list.Index(i))
	}
}
