"""Finds the objects that the global names in a module's source may stand for.

A proof about source code holds only if that code cannot depend on its environment. `module_state`
checks this, and asks `ModuleNames` what each name means. For example, after
``from os import environ as env``, the name ``env`` stands for ``os.environ``, and is refused. A
name that is bound in several places has several meanings, and all of them are checked.
"""

import __future__

import ast
import builtins
import sys
import sysconfig
import tokenize
from collections import defaultdict
from collections.abc import Iterator, Mapping
from functools import cache
from importlib.machinery import SourceFileLoader
from importlib.util import resolve_name
from pathlib import Path
from types import ModuleType
from typing import Any, NamedTuple

from model_check.proof.interpreter.source import (
    COMPREHENSIONS,
    bound_by,
    is_compiled_from_source,
    local_names,
    outer_parts,
    own_nodes,
)

Definition = ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda
_SCOPES = (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda, *COMPREHENSIONS)


class Meaning(NamedTuple):
    """An object, and the module and the name under which it was found."""

    value: object
    home: ModuleType | None
    """None for a module itself, and for a global of the module that is read."""
    name: str


class LoadedModule(NamedTuple):
    """A module that was imported, or a file that was run."""

    name: str
    """Empty for a file."""
    file: str
    namespace: Mapping[str, Any]

    @classmethod
    def of(cls, module: ModuleType) -> LoadedModule:
        """The record of a module."""
        spec = module.__spec__
        return cls(spec.name if spec else module.__name__, str(spec and spec.origin), vars(module))

    @property
    def place(self) -> str:
        """Its name, or else its file."""
        return self.name or self.file


class UnknownModule(Exception):
    """A module has no source, or is not loaded. The argument is its name."""


@cache
def is_of_python(module: ModuleType) -> bool:
    """Whether a module is from the standard library, and not a user's of the same name."""
    file = vars(module).get("__file__")
    homes = (Path(sysconfig.get_path("stdlib")), Path(sys.base_prefix))
    is_there = file is None or any(Path(file).is_relative_to(each) for each in homes)
    return is_there and module.__name__.partition(".")[0] in sys.stdlib_module_names


def is_only_a_folder(module: ModuleType) -> bool:
    """Whether a module is a package without an ``__init__.py``."""
    return hasattr(module, "__path__") and not vars(module).get("__file__")


class ModuleNames:
    """The syntax tree of a module that has been loaded, and the meanings of its names."""

    def __init__(self, module: LoadedModule) -> None:
        """Read the source of a module.

        Raises:
            UnknownModule: if it has none.
        """
        self.module = module
        self.name, self.file, self.namespace = module
        try:
            with tokenize.open(self.file) as opened:
                self.tree = ast.parse(opened.read(), self.file)
        except OSError, SyntaxError, ValueError:
            raise UnknownModule(module.place) from None
        self.parents = {
            child: node for node in ast.walk(self.tree) for child in ast.iter_child_nodes(node)
        }
        self._imported: dict[str, list[Meaning]] = defaultdict(list)
        self.imported_as: list[tuple[ast.stmt, str]] = []
        """Each import, with each name that it binds."""
        body = self.tree.body
        branches = [each for each in body if isinstance(each, ast.If)]
        self.scripts = [each for each in branches if _is_if(each, "__name__ == '__main__'")]
        """The statements that run only if the module is the program."""
        for_types = [
            each for each in branches if _is_if(each, "TYPE_CHECKING") and self._checks_no_types()
        ]
        self.statements = [each for each in body if each not in (*self.scripts, *for_types)]
        """The statements that an import runs."""
        self.imports: dict[ast.stmt, list[Meaning] | str] = {}
        """By import: its modules and objects; or the name of a module that is not loaded."""
        for node in own_nodes(ast.Module(self.statements, [])):
            if isinstance(node, ast.Import | ast.ImportFrom):
                try:
                    self.imports[node] = [*self._bind(node)]
                except UnknownModule as error:
                    self.imports[node] = error.args[0]
        self._skips_annotations = any(
            it.home is __future__ and it.name == "annotations"
            for each in self._imported.values()
            for it in each
        )

    @property
    def is_as_compiled(self) -> bool:
        """Whether an import runs the source, and not a ``.pyc`` file with other code."""
        if not self.name:
            return True
        code = SourceFileLoader(self.name, self.file).get_code(self.name)
        return code is not None and is_compiled_from_source(code)

    def _checks_no_types(self) -> bool:
        """Whether ``TYPE_CHECKING`` is bound once, and to that of `typing`."""
        binders = [
            node
            for node in own_nodes(self.tree)
            if "TYPE_CHECKING" in (bound_by(node), getattr(node, "name", None))
            or getattr(node, "asname", None) == "TYPE_CHECKING"
            or getattr(node, "name", None) == "*"
        ]
        sources = [getattr(self.parents[each], "module", None) for each in binders]
        is_own = all(isinstance(each, ast.alias) and each.asname is None for each in binders)
        return sources == ["typing"] and is_own and self.namespace.get("TYPE_CHECKING") is False

    def _bind(self, node: ast.Import | ast.ImportFrom) -> Iterator[Meaning]:
        """Record the names that an import binds, and yield each module and object that it loads."""
        if isinstance(node, ast.Import):
            for each in node.names:
                yield from (loaded := [*_with_packages(each.name)])
                name = each.asname or each.name.partition(".")[0]
                self._note(node, name, loaded[-1 if each.asname else 0])
            return
        relative = "." * node.level + (node.module or "")
        yield from (loaded := [*_with_packages(relative, self.namespace.get("__package__"))])
        home: Any = loaded[-1].value
        for each in node.names:
            public = getattr(home, "__all__", [it for it in vars(home) if not it.startswith("_")])
            for name in public if each.name == "*" else [each.name]:
                yield (found := _member(home, name))
                self._note(node, each.asname or name, found)

    def _note(self, node: ast.stmt, name: str, meaning: Meaning) -> None:
        self._imported[name].append(meaning)
        self.imported_as.append((node, name))

    def only_for(self, name: str) -> set[ast.AST]:
        """The nodes of the statements that bind the global ``name``, and of the definitions that
        only these use. There are none if any other statement uses that global."""
        if name not in self.namespace:
            return set()
        bound = {each: _defined_by(each) for each in self.statements}
        read = {each: self._read_by(each) for each in self.statements}
        wanted = {name}
        while more := {it for each in bound if bound[each] & wanted for it in read[each]} - wanted:
            wanted |= more
        own = {each for each in bound if bound[each] and bound[each] <= wanted}
        while shared := {
            each for each in own if any(bound[each] & read[it] for it in bound.keys() - own)
        }:
            own -= shared
        return {node for each in own for node in ast.walk(each)}

    def _read_by(self, statement: ast.stmt) -> set[str]:
        return {
            node.id
            for node, local in self.evaluated(statement)
            if isinstance(node, ast.Name) and node.id not in local
        }

    def meanings(self, name: str) -> list[Meaning]:
        """All that a global may stand for, while the module is loaded or afterwards; apart from
        values that its own statements compute and then replace."""
        found = [*self._imported.get(name, ())]
        if name in self.namespace and all(it.value is not self.namespace[name] for it in found):
            found.append(Meaning(self.namespace[name], None, name))
        if name in vars(builtins):
            found.append(Meaning(vars(builtins)[name], builtins, name))
        return found

    def followed(self, node: ast.expr, meaning: Meaning) -> Iterator[tuple[ast.expr, Meaning]]:
        """Yield a name with a meaning, and then each attribute while these belong to modules."""
        yield node, meaning
        parent = self.parents[node]
        if isinstance(meaning.value, ModuleType) and isinstance(parent, ast.Attribute):
            yield from self.followed(parent, _member(meaning.value, parent.attr))

    def evaluated(
        self, node: ast.AST, local: frozenset[str] = frozenset()
    ) -> Iterator[tuple[ast.AST, frozenset[str]]]:
        """Yield the nodes that Python may evaluate, each with the local names that it sees."""
        yield node, local
        outer = outer_parts(node) if isinstance(node, _SCOPES) else []
        own = local
        if isinstance(node, Definition):
            own |= local_names(node)
        for clause in node.generators if isinstance(node, COMPREHENSIONS) else ():
            own |= {*filter(None, map(bound_by, ast.walk(clause.target)))}
        annotation = getattr(node, "annotation", None) or getattr(node, "returns", None)
        for child in _children(node):
            if not (child is annotation and self._skips_annotations):
                yield from self.evaluated(child, local if child in outer else own)


@cache  # as an import is
def names_of(module: ModuleType) -> ModuleNames:
    """The names of an imported module.

    Raises:
        UnknownModule: if it has no source.
    """
    return ModuleNames(LoadedModule.of(module))


def origin_of(meaning: Meaning, seen: tuple[object, ...] = ()) -> str | None:
    """The full name of an object in the standard library, if it was imported from there; also by
    way of other modules."""
    if meaning.home is None or (place := (meaning.home, meaning.name)) in seen:
        return None
    if is_of_python(meaning.home):
        return f"{meaning.home.__name__}.{meaning.name}"
    try:
        passed = names_of(meaning.home).meanings(meaning.name)
    except UnknownModule:  # its import is refused
        return None
    own = (each for each in passed if each.value is meaning.value)
    return next(filter(None, (origin_of(each, (*seen, place)) for each in own)), None)


def _defined_by(statement: ast.stmt) -> set[str]:
    """The globals that a definition or an assignment binds."""
    match statement:
        case ast.FunctionDef(name) | ast.ClassDef(name) | ast.AnnAssign(ast.Name(name)):
            return {name}
        case ast.Assign(targets):
            return {it.id for each in targets for it in ast.walk(each) if isinstance(it, ast.Name)}
        case _:
            return set()


def _is_if(node: ast.If, test: str) -> bool:
    return not node.orelse and ast.unparse(node.test) == test


def _children(node: ast.AST) -> Iterator[ast.AST]:
    for child in ast.iter_child_nodes(node):
        yield from ast.iter_child_nodes(child) if isinstance(child, ast.comprehension) else [child]


def _with_packages(name: str, package: str | None = None) -> Iterator[Meaning]:
    """Yield the loaded modules ``a``, ``a.b`` and ``a.b.c`` for the name ``a.b.c``."""
    try:
        parts = resolve_name(name, package).split(".")
        names = [".".join(parts[: size + 1]) for size in range(len(parts))]
        yield from [Meaning(sys.modules[each], None, each) for each in names]
    except ImportError, KeyError:
        raise UnknownModule(name) from None


def _member(module: ModuleType, name: str) -> Meaning:
    return Meaning(getattr(module, name, None), module, name)
