// This file decodes encoding/gob, the format of net/rpc, into generic values (value.go). stream.go
// uses it to read the messages of a Raft whose Go types are unknown here. A gob stream allows that,
// since it defines each type before its first value.

package messages

import (
	"bufio"
	"io"
	"math"
	"math/bits"
)

// A gobDecoder reads a stream of encoding/gob by the type definitions in it. That package itself needs
// the program's Go types.
type gobDecoder struct {
	in    *bufio.Reader
	rest  []byte // of the current message
	types map[int64]gobType
	depth int
}

type gobType struct {
	kind         int // its field in gob's wireType
	name         string
	key, element int64
	fields       []gobField
}

type gobField struct {
	name string
	id   int64
}

const (
	gobArray = iota
	gobSlice
	gobStruct
	gobMap // the further kinds encode themselves, as bytes
)

// The ids of gob's predefined types.
const (
	gobBool = iota + 1
	gobInt
	gobUint
	gobFloat
	gobBytes
	gobString
	gobComplex
	gobInterface
)

func newGobDecoder(in *bufio.Reader) *gobDecoder {
	return &gobDecoder{in: in, types: map[int64]gobType{}}
}

// isGob reports whether a stream that begins with these bytes may be gob: a length, and then the
// definition of a type, or a value of a predefined one.
func isGob(start []byte) bool {
	// A number below 0x80 is one byte. Otherwise 0xff or 0xfe announces one or two bytes. A signed
	// number is doubled, and odd if negative. So the definition of type 64, the first, is 0x7f,
	// that of a later one begins with 0xff or 0xfe, and a predefined type is twice its id.
	if len(start) < 4 || start[0] < 3 || start[0] >= 0x80 && start[0] < 0xfe {
		return false
	}
	if start[0] >= 0xfe {
		start = start[-int8(start[0]):]
		return start[1] == 0x7f || start[1] >= 0xfe || start[1] == 2*gobInterface
	}
	return start[1] == 0x7f || start[1] >= 0xfe || start[1] <= 2*gobInterface && start[1]%2 == 0 && start[1] > 0 && start[2] == 0
}

// next returns the next value, and the name of its type.
func (d *gobDecoder) next() (value any, name string, err error) {
	defer catch(&err)
	d.rest = nil
	id := d.typeID(false)
	value = d.topValue(id)
	if o, isWrapped := value.(object); isWrapped && id == gobInterface && len(o) == 1 {
		return o[0].value, o[0].name, nil
	}
	return value, d.types[id].name, nil
}

func (d *gobDecoder) readMessage() {
	first, err := d.in.Peek(1)
	require(err == nil)
	width := 1
	if first[0] >= 0x80 {
		width -= int(int8(first[0]))
	}
	d.rest = readBytes(d.in, uint64(width))
	d.rest = readBytes(d.in, d.uint())
}

func readBytes(in io.Reader, count uint64) []byte {
	require(count <= maxSize)
	data := make([]byte, count)
	_, err := io.ReadFull(in, data)
	require(err == nil)
	return data
}

func (d *gobDecoder) take(count uint64) []byte {
	require(count <= uint64(len(d.rest)))
	taken := d.rest[:count]
	d.rest = d.rest[count:]
	return taken
}

// uint reads a number: one byte below 0x80, or else the negated count of the bytes that follow.
func (d *gobDecoder) uint() (n uint64) {
	first := d.take(1)[0]
	if first < 0x80 {
		return uint64(first)
	}
	require(first >= 0xf8)
	for _, b := range d.take(uint64(-int8(first))) {
		n = n<<8 | uint64(b)
	}
	return n
}

// int reads a signed number, whose lowest bit is its sign.
func (d *gobDecoder) int() int64 {
	n := d.uint()
	return int64(n>>1) ^ -int64(n&1)
}

func (d *gobDecoder) float() float64 { return math.Float64frombits(bits.ReverseBytes64(d.uint())) }

func (d *gobDecoder) string() string { return string(d.take(d.uint())) }

// eachField calls read for each field that a struct has sent.
func (d *gobDecoder) eachField(read func(number int)) {
	for number := -1; ; {
		delta := d.uint()
		if delta == 0 {
			return
		}
		require(delta < 1<<16)
		number += int(delta)
		read(number)
	}
}

// typeID reads any definitions of types, and returns the type of the value that follows. Within an
// interface, a definition ends its message, or is followed by a length.
func (d *gobDecoder) typeID(isInInterface bool) int64 {
	for {
		if len(d.rest) == 0 {
			d.readMessage()
		}
		id := d.int()
		if id >= 0 {
			return id
		}
		// A negative id begins the definition of that type.
		d.eachField(func(kind int) { d.types[-id] = d.definition(kind) })
		if len(d.rest) > 0 {
			require(isInInterface)
			d.uint()
		}
	}
}

// definition reads one of gob's structs such as mapType. Field 0 is always its name and id.
func (d *gobDecoder) definition(kind int) gobType {
	t := gobType{kind: kind}
	named := func() (f gobField) {
		d.eachField(func(number int) {
			if number == 0 {
				f.name = d.string()
			} else {
				f.id = d.int()
			}
		})
		return f
	}
	d.eachField(func(number int) {
		switch {
		case number == 0:
			t.name = named().name
		case kind == gobStruct:
			for range d.uint() {
				t.fields = append(t.fields, named())
			}
		case kind == gobMap && number == 1:
			t.key = d.int()
		case kind == gobArray && number == 2:
			d.int() // its length, which each value repeats
		default:
			t.element = d.int()
		}
	})
	return t
}

// topValue reads a value that is no part of another. If it is no struct, a zero precedes it.
func (d *gobDecoder) topValue(id int64) any {
	if d.types[id].kind != gobStruct {
		require(d.uint() == 0)
	}
	return d.value(id)
}

func (d *gobDecoder) value(id int64) any {
	switch id {
	case gobBool:
		return d.uint() != 0
	case gobInt:
		return d.int()
	case gobUint:
		return int64(d.uint())
	case gobFloat:
		return d.float()
	case gobBytes, gobString:
		return d.string()
	case gobComplex:
		return []any{d.float(), d.float()}
	}
	t, isDefined := d.types[id]
	d.depth++
	defer func() { d.depth-- }()
	require(d.depth < maxDepth && (isDefined || id == gobInterface))
	switch {
	case id == gobInterface:
		return d.concreteValue()
	case t.kind == gobStruct:
		o := make(object, len(t.fields))
		for i, f := range t.fields {
			o[i] = field{f.name, d.zero(f.id)}
		}
		d.eachField(func(number int) {
			require(number < len(o))
			o[number].value = d.value(t.fields[number].id)
		})
		return o
	case t.kind == gobMap:
		o := object{}
		for range d.uint() {
			o = append(o, field{keyText(d.value(t.key)), d.value(t.element)})
		}
		return o.sorted()
	case t.kind > gobMap:
		return d.string()
	}
	list := []any{}
	for range d.uint() {
		list = append(list, d.value(t.element))
	}
	return list
}

// concreteValue reads what an interface holds. Near the top of a message, a struct is wrapped in an
// object with its type's name, which may be all that says what kind of message this is.
func (d *gobDecoder) concreteValue() any {
	if d.string() == "" {
		return nil
	}
	id := d.typeID(true)
	d.uint() // its length
	value := d.topValue(id)
	if o, isStruct := value.(object); isStruct && (d.depth == 1 || d.depth == 2 && o.hasTerm()) {
		return object{{d.types[id].name, o}}
	}
	return value
}

// zero returns the value of a field that was left out.
func (d *gobDecoder) zero(id int64) any {
	switch id {
	case gobBool:
		return false
	case gobInt, gobUint, gobFloat:
		return int64(0)
	case gobBytes, gobString:
		return ""
	}
	if t, ok := d.types[id]; ok && t.kind == gobSlice {
		return []any{}
	}
	return nil
}
