"""The functions of `instructions` for compiled code, since Numba has none like them.

Each is written in LLVM's IR, and so works on every processor.
"""

from collections.abc import Callable
from typing import Any

from llvmlite import ir  # type: ignore[import-untyped]
from numba.core import cgutils, types
from numba.extending import intrinsic

from model_check.kernel.engine.helpers import compiled_as
from model_check.kernel.engine.instructions import LANES, equal_bytes, lowest_bit, prefetch

_BYTE = ir.IntType(8)
_INT = ir.IntType(32)
_LONG = ir.IntType(64)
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
        vector = ir.VectorType(_BYTE, LANES)
        found = builder.load(_address(context, builder, signature, arguments, vector), align=1)
        wanted = vector(None)
        for lane in range(LANES):
            wanted = builder.insert_element(wanted, builder.trunc(arguments[2], _BYTE), _INT(lane))
        equal = builder.icmp_unsigned("==", found, wanted)
        return builder.zext(builder.bitcast(equal, ir.IntType(LANES)), _LONG)

    return types.uint64(array, types.uint64, types.uint64), generate


@_intrinsic
def _lowest_bit(_typing: Any, _bits: Any) -> Any:
    def generate(_context: Any, builder: Any, _signature: Any, arguments: Any) -> Any:
        return builder.cttz(arguments[0], ir.IntType(1)(0))

    return types.uint64(types.uint64), generate


compiled_as(lambda array, at: _prefetch(array, at))(prefetch)
compiled_as(lambda array, at, byte: _equal_bytes(array, at, byte))(equal_bytes)
compiled_as(lambda bits: _lowest_bit(bits))(lowest_bit)
