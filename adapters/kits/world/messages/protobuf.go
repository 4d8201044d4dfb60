// This file decodes Protocol Buffers into generic values (value.go), for the gRPC messages between
// Raft servers. The encoding has only numbers for fields, so their names and types come from a schema
// that services.go has read from the servers' program.

package messages

import (
	"encoding/binary"
	"math"
	"reflect"
	"slices"
)

// The wire types of Protocol Buffers.
const (
	wireVarint  = 0
	wireFixed64 = 1
	wireBytes   = 2
	wireFixed32 = 5
)

var wireTypes = map[string]uint64{"bytes": wireBytes, "fixed64": wireFixed64, "fixed32": wireFixed32}

// decode reads a message of Protocol Buffers. Omitted fields get their zeros, except in a oneof.
func (s *schema) decode(message int, data []byte) (value any, err error) {
	defer catch(&err)
	return s.message(message, data, 0), nil
}

func (s *schema) message(message int, data protoReader, depth int) object {
	require(depth < maxDepth)
	fields := s.Messages[message]
	values := make([][]any, len(fields))
	for len(data) > 0 {
		// A tag has the wire type in its lowest three bits, and the field's number above them.
		tag := data.varint()
		number, content := data.value(tag & 7)
		at := slices.IndexFunc(fields, func(f protoField) bool { return f.Number == tag>>3 })
		require(at >= 0) // all servers run one program, so the schema must be another message's
		f := &fields[at]
		switch wireType := wireTypes[f.Encoding]; {
		case f.Kind == reflect.Struct || f.Kind == reflect.Map:
			require(tag&7 == wireBytes)
			values[at] = append(values[at], s.message(f.Message, content, depth+1))
		case wireType == tag&7:
			values[at] = append(values[at], f.scalar(number, content))
		default:
			require(f.IsRepeated && tag&7 == wireBytes) // packed
			for len(content) > 0 {
				values[at] = append(values[at], f.scalar(content.value(wireType)))
			}
		}
	}
	o := make(object, 0, len(fields))
	for at, f := range fields {
		var value any
		switch found := values[at]; {
		case f.Kind == reflect.Map:
			// Each entry of a map is a message of a key and a value.
			entries := object{}
			for _, entry := range found {
				entries = append(entries, field{keyText(entry.(object)[0].value), entry.(object)[1].value})
			}
			value = entries.sorted()
		case f.IsRepeated:
			value = append([]any{}, found...)
		case len(found) > 0:
			value = found[len(found)-1]
		case f.IsInOneof:
			continue
		case f.Kind != reflect.Struct:
			value = f.scalar(0, nil)
		}
		o = append(o, field{f.Name, value})
	}
	return o
}

func (f *protoField) scalar(bits uint64, content []byte) any {
	n := int64(bits)
	if f.Encoding == "zigzag32" || f.Encoding == "zigzag64" {
		n = int64(bits>>1) ^ -int64(bits&1)
	}
	switch f.Kind {
	case reflect.String:
		return string(content)
	case reflect.Bool:
		return bits != 0
	case reflect.Float32:
		return float64(math.Float32frombits(uint32(bits)))
	case reflect.Float64:
		return math.Float64frombits(bits)
	case reflect.Int32:
		n = int64(int32(n))
	}
	if name, ok := f.Names[n]; ok {
		return name
	}
	return n
}

type protoReader []byte

func (r *protoReader) take(count uint64) []byte {
	require(count <= uint64(len(*r)))
	taken := (*r)[:count]
	*r = (*r)[count:]
	return taken
}

func (r *protoReader) varint() uint64 {
	n, size := binary.Uvarint(*r)
	require(size > 0)
	*r = (*r)[size:]
	return n
}

// value reads a number, or the content of a field that has a length.
func (r *protoReader) value(wireType uint64) (uint64, protoReader) {
	switch wireType {
	case wireVarint:
		return r.varint(), nil
	case wireFixed64:
		return binary.LittleEndian.Uint64(r.take(8)), nil
	case wireFixed32:
		return uint64(binary.LittleEndian.Uint32(r.take(4))), nil
	}
	require(wireType == wireBytes)
	return 0, r.take(r.varint())
}
