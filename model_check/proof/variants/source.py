"""The check of a variant's source, for what the prover of its adapter cannot see.

That prover never runs a block ``if __name__ == "__main__"``. And its servers get copies of
messages, while ``raft-ref check`` and a driver may pass the objects themselves. `outputs` allows
only values in a message, so that the difference could show only in a comparison by identity.
"""

import ast
from collections.abc import Iterator
from enum import Enum
from itertools import chain, pairwise

from model_check.proof.core.module_names import ModuleNames, UnknownModule
from model_check.proof.core.module_state import ModuleRefusal, script_refusals, users_modules
from model_check.proof.core.subject import ProofSubject
from model_check.proof.interpreter.machine import SourceLine

_BY_IDENTITY = ("is_", "is_not", "__eq__", "__ne__", "__hash__")
"""The functions of `operator` and the methods of `object` that go by identity."""
_ADVICE = "use ==, unless one side is None, True, False, a class or the member of an enum"


def source_refusal(subject: ProofSubject) -> ModuleRefusal | None:
    """The first line of the subject's modules that the proof does not allow; None without one."""
    try:
        modules = users_modules(subject.modules)
        others = (it for each in modules for it in _refusals(ModuleNames(each)))
        return next(chain(script_refusals(modules), others), None)
    except UnknownModule as error:
        what = "a module without Python source: copy what the step needs"
        return ModuleRefusal(SourceLine(error.args[0], 1), what)


def _refusals(names: ModuleNames) -> Iterator[ModuleRefusal]:
    declaration = names.only_for("variant")
    for node, local in chain.from_iterable(map(names.evaluated, names.statements)):
        if node not in declaration and (why := _doubt(node, names, local)):
            line = SourceLine(names.file, getattr(node, "lineno", 1))
            yield ModuleRefusal(line, f"{ast.unparse(node)}, which {why}")


def _doubt(node: ast.AST, names: ModuleNames, local: frozenset[str]) -> str | None:
    if isinstance(node, ast.Import | ast.ImportFrom) and node not in names.imports:
        return "is not at the top of the module: move it there"
    if isinstance(node, ast.Name) and node.id == "__name__":
        is_of_logger = ast.unparse(names.parents[node]).endswith("getLogger(__name__)")
        return None if is_of_logger else "differs in a script: write the name out"
    if _compares_identity(node, names, local):
        return f"may tell a message from its copy: {_ADVICE}"
    return None


def _compares_identity(node: ast.AST, names: ModuleNames, local: frozenset[str]) -> bool:
    match node:
        case ast.Compare(left, operators, others):
            return any(
                isinstance(operator, ast.Is | ast.IsNot)
                and not any(_is_never_copied(side, names, local) for side in sides)
                for operator, sides in zip(operators, pairwise([left, *others]), strict=True)
            )
        case ast.Name("id", ast.Load()):
            return "id" not in local
        case ast.Attribute(attr=name) | ast.alias(name) | ast.Name(name) | ast.Constant(str(name)):
            return name in _BY_IDENTITY
        case _:
            return False


def _is_never_copied(node: ast.expr, names: ModuleNames, local: frozenset[str]) -> bool:
    """Whether an expression gives an object that is its own copy."""
    match node:
        case ast.Constant(value):
            return value is None or isinstance(value, bool)
        case ast.Call(ast.Name("type"), [_], []):
            return "type" not in local and "type" not in names.namespace
        case _:
            values = _values_of(node, names, local)
            return bool(values) and all(isinstance(each, type | Enum) for each in values)


def _values_of(node: ast.expr, names: ModuleNames, local: frozenset[str]) -> list[object]:
    """What a global, or an attribute of one, may stand for; empty for any other expression."""
    match node:
        case ast.Name(name) if name not in local:
            return [each.value for each in names.meanings(name)]
        case ast.Attribute(owner, name):
            return [getattr(each, name, None) for each in _values_of(owner, names, local)]
        case _:
            return []
