"""Three processor instructions for the compiled search's hash table, which Numba has no functions
for.

They prefetch a cache line, compare 16 bytes at once, and find the lowest set bit; `insertion`
probes its buckets with them. Each is written in LLVM's IR, and so works on every processor, and in
Python for the interpreter.
"""

from collections.abc import Callable
from typing import Any

import numpy as np
import numpy.typing as npt
from llvmlite import ir  # type: ignore[import-untyped]
from numba.core import cgutils, types
from numba.extending import intrinsic

from model_check.kernel.engine.compiled import Bits, UInt8s, compiled_as, only_compiled

_BYTE = ir.IntType(8)
_INT = ir.IntType(32)
_LONG = ir.IntType(64)
_LANES = 16
_intrinsic: Callable[[Callable[..., Any]], Callable[..., Any]] = intrinsic
_declare: Any = cgutils.get_or_insert_function


def _address(context: Any, builder: Any, signature: Any, arguments: Any, pointee: Any) -> Any:
    """The address of an item, where the first two arguments are a flat array and an index."""
    array = context.make_array(signature.args[0])(context, builder, arguments[0])
    return builder.bitcast(builder.gep(array.data, [arguments[1]]), pointee.as_pointer())


@_intrinsic
def _prefetch(_typing: Any, array: Any, _at: Any) -> Any:
    def generate(context: Any, builder: Any, signature: Any, arguments: Any) -> None:
        address = _address(context, builder, signature, arguments, _BYTE)
        kind = ir.FunctionType(ir.VoidType(), [address.type, _INT, _INT, _INT])
        # For reading, into all levels of the cache, as data.
        options = _INT(0), _INT(3), _INT(1)
        builder.call(_declare(builder.module, kind, "llvm.prefetch.p0"), [address, *options])

    return types.void(array, types.uint64), generate


@_intrinsic
def _equal_bytes(_typing: Any, array: Any, _at: Any, _byte: Any) -> Any:
    def generate(context: Any, builder: Any, signature: Any, arguments: Any) -> Any:
        vector = ir.VectorType(_BYTE, _LANES)
        found = builder.load(_address(context, builder, signature, arguments, vector), align=1)
        wanted = vector(None)
        for lane in range(_LANES):
            wanted = builder.insert_element(wanted, builder.trunc(arguments[2], _BYTE), _INT(lane))
        equal = builder.icmp_unsigned("==", found, wanted)
        return builder.zext(builder.bitcast(equal, ir.IntType(_LANES)), _LONG)

    return types.uint64(array, types.uint64, types.uint64), generate


@_intrinsic
def _lowest_bit(_typing: Any, _bits: Any) -> Any:
    def generate(_context: Any, builder: Any, _signature: Any, arguments: Any) -> Any:
        return builder.cttz(arguments[0], ir.IntType(1)(0))

    return types.uint64(types.uint64), generate


@only_compiled
def prefetch(array: npt.NDArray[Any], at: Bits | int) -> None:
    """Begin to load an item of a flat array into the cache, without waiting for it."""
    _prefetch(array, at)


@compiled_as(lambda array, at, byte: _equal_bytes(array, at, byte))
def equal_bytes(array: UInt8s, at: Bits, byte: Bits) -> Bits:
    """For the 16 bytes from a position on: a bit for each that equals the given one."""
    lanes = array.data[at : at + _LANES].tobytes()
    bits = 0
    lane = -1
    while (lane := lanes.find(int(byte), lane + 1)) >= 0:
        bits |= 1 << lane
    return np.uint64(bits)


@compiled_as(lambda bits: _lowest_bit(bits))
def lowest_bit(bits: Bits) -> Bits:
    """The position of the lowest bit that is set; 64 if none is."""
    value = int(bits) | 1 << 64
    return np.uint64((value & -value).bit_length() - 1)
