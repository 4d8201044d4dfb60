"""Makes sure that the interpreter may treat a value as a member of a set, or as a key of a dict.

It models these collections by equality alone, and never computes a hash. That agrees with Python
only if the value has a hash, which is the same for equal values. So a class's ``__hash__`` must be
one that is plainly of this kind, and any other is refused.
"""

import ast
from dataclasses import fields
from types import FunctionType

from model_check.proof.interpreter.classes import is_named_tuple, is_unique
from model_check.proof.interpreter.generated import is_generated
from model_check.proof.interpreter.source import definition_of
from model_check.proof.interpreter.terms import Sym
from model_check.proof.interpreter.values import (
    OutsideSubset,
    SequencePart,
    SymChoice,
    SymConstant,
    SymObject,
    SymSequence,
    SymSet,
    SymText,
    SymValue,
    children,
)


def require_hashable(value: SymValue | SequencePart) -> None:
    """Refuse a value unless it has a hash, which is that of all equal values."""
    match value:
        case SymObject():
            is_known = is_named_tuple(value.kind) or has_plain_hash(value)
        case SymSequence() | SymSet():
            is_known = value.kind in (tuple, range, frozenset)
        case SymConstant():
            is_known = is_unique(value.thing)
        case _:
            is_known = value is None or isinstance(value, Sym | SymText | SymChoice | SequencePart)
    if not is_known:
        raise OutsideSubset("the hash of a mutable value, or of a class that defines its own")
    for each in children(value):
        require_hashable(each)


def has_plain_hash(value: SymObject) -> bool:
    """Whether a dataclass hashes nothing but fields, and the lengths and ends of its tuples."""
    if is_generated(value.kind, "__hash__"):
        return all(each.compare or not each.hash for each in fields(value.kind))
    method = vars(value.kind).get("__hash__")
    if not isinstance(method, FunctionType) or not _has_plain_names(method):
        return False
    if not all(each.compare for each in vars(value.kind)["__dataclass_fields__"].values()):
        return False
    node = definition_of(method.__code__)
    if not isinstance(node, ast.FunctionDef) or ast.unparse(node.args) != "self":
        return False
    known = {f"self.{name}" for name in value.fields}
    tuples = {f"self.{name}" for name, it in value.fields.items() if isinstance(it, SymSequence)}
    known |= {f"len({each})" for each in tuples}
    for statement in node.body:
        match statement:
            case ast.Expr(ast.Constant()):
                pass
            case ast.Assign([ast.Name(name)], part) if name != "self":
                if not _is_part(part, known, tuples):
                    return False
                known.add(name)
            case ast.Return(ast.Call(ast.Name("hash"), [part], [])):
                return statement is node.body[-1] and _is_part(part, known, tuples)
            case _:
                break
    return False


def _has_plain_names(method: FunctionType) -> bool:
    code = method.__code__
    return {"hash", "len"}.isdisjoint([*method.__globals__, *code.co_varnames, *code.co_freevars])


def _is_part(node: ast.expr, known: set[str], tuples: set[str]) -> bool:
    match node:
        case ast.Tuple(parts):
            return all(_is_part(each, known, tuples) for each in parts)
        case ast.Subscript(whole, ast.Slice(ast.UnaryOp(_, ast.Constant(int())), None, None)):
            return ast.unparse(whole) in tuples
        case _:
            return ast.unparse(node) in known
