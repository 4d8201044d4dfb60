"""The check that the globals of the code under proof are the same in every process and every step.

The interpreter reads a global as it is now. That says nothing of a setting that a module takes from
its environment, or that is changed later. So the whole source of each module is checked, and of all
that it imports. It may only define things, from the `allowed_names`. It may neither assign to an
attribute nor pass a module on, and it may only read its lists, sets and dicts. A user's modules
must also pass `watched_import`.

Only the declaration of a module's ``variant`` may use the package `spec`, since no step runs it.
"""

import ast
from collections.abc import Iterator, Sequence
from dataclasses import field
from functools import cache
from importlib import import_module
from itertools import chain
from types import ModuleType
from typing import Any, NamedTuple

from model_check.proof.core import allowed_names as allowed
from model_check.proof.core.module_names import (
    Definition,
    LoadedModule,
    Meaning,
    ModuleNames,
    UnknownModule,
    is_of_python,
    is_only_a_folder,
    names_of,
    origin_of,
)
from model_check.proof.core.watched_import import refused_value
from model_check.proof.interpreter.classes import SPECIAL_METHODS
from model_check.proof.interpreter.machine import SourceLine
from model_check.proof.interpreter.source import bound_by

_ROOTS = ("raft_ref", "raft_ref.node", "raft_ref.figure_2", "raft_ref.disk")
_DEFINITIONS = (ast.FunctionDef, ast.AsyncFunctionDef, ast.Assign, ast.AnnAssign, ast.Pass)
_AT_THE_TOP = (
    *(*_DEFINITIONS, ast.ClassDef, ast.TypeAlias),
    *(ast.Import, ast.ImportFrom, ast.If, ast.Assert),
)
_IN_A_FUNCTION = (
    *(*_DEFINITIONS, ast.AugAssign, ast.Expr, ast.Return, ast.Raise, ast.Assert, ast.Delete),
    *(ast.If, ast.Match, ast.For, ast.While, ast.Break, ast.Continue, ast.Try, ast.With),
)
_DISPLAYS = (ast.List, ast.Set, ast.Dict, ast.ListComp, ast.SetComp, ast.DictComp)
_MUTABLE = (list, set, dict)
_ELSEWHERE = "move it to a module that the step does not import"
_OWN_FILE = "move the script to a file of its own, which imports the step"
_OF_SYS = ("sys.argv", "sys.exit")

# A node that is refused, and the reason in words.
type _Doubt = tuple[ast.AST, str]


class ModuleRefusal(NamedTuple):
    """A line that may make a global vary."""

    line: SourceLine
    what: str
    """The construct, and what to write instead."""

    @property
    def reason(self) -> str:
        """The refusal in one line."""
        return f"the prover cannot read {self.line.file}:{self.line.number}: {self.what}"


def varying_global(own: Sequence[LoadedModule] = ()) -> ModuleRefusal | None:
    """The first of the `module_refusals`; None if there is none."""
    return next(iter(module_refusals(own)), None)


def module_refusals(own: Sequence[LoadedModule] = ()) -> list[ModuleRefusal]:
    """The lines that are not allowed, in the user's ``own`` modules, in those of the core, and in
    any that these import. What a refused module imports may be a whole library, and is left out."""
    refusals = list[ModuleRefusal]()
    try:
        for number, check in enumerate(_checks(own)):
            if refusals and number >= len(own):
                break
            refusals += check.refusals
    except UnknownModule as error:
        refusals.append(ModuleRefusal(SourceLine(error.args[0], 1), _unknown(*error.args)))
    if refusals or not (modules := users_modules(own)):
        return refusals
    places, files = [each.place for each in modules], [each.file for each in modules]
    found = refused_value(places, files, [name for it in _checks(own) for name in it.of_spec])
    return [ModuleRefusal(SourceLine(found.file, found.line), found.what)] if found else []


def script_refusals(modules: Sequence[LoadedModule]) -> Iterator[ModuleRefusal]:
    """Those refusals of the ``modules`` that are about a block ``if __name__ == "__main__"``.

    Raises:
        UnknownModule: if one has no source.
    """
    for names in map(ModuleNames, modules):
        for script in names.scripts:
            lines = range(script.lineno, (script.end_lineno or script.lineno) + 1)
            yield from (it for it in _ModuleCheck(names).refusals if it.line.number in lines)


def users_modules(own: Sequence[LoadedModule]) -> list[LoadedModule]:
    """The ``own`` modules and all that they import, apart from the core's and Python's."""
    return [each.module for each in _checks(own) if not each.is_ours]


def _checks(own: Sequence[LoadedModule]) -> Iterator[_ModuleCheck]:
    checks = [_ModuleCheck(ModuleNames(each)) for each in own]
    checks += (_check_of(import_module(each)) for each in _ROOTS)
    # The list grows while it is walked, until it has all modules that are imported.
    for check in checks:
        yield check
        checks += (it for it in map(_check_of, check.imported) if it not in checks)


@cache
def _check_of(module: ModuleType) -> _ModuleCheck:
    return _ModuleCheck(names_of(module))


def _unknown(name: str) -> str:
    return f"the module {name}, which is not plain Python source: copy what the step needs"


class _ModuleCheck:
    """The check of one module."""

    def __init__(self, names: ModuleNames) -> None:
        self._names = names
        self.module = names.module
        self._parents = names.parents
        parameters = (each.arg for each in self._parents if isinstance(each, ast.arg))
        # Every name that the module assigns or takes as a parameter, and so may hide a built-in.
        self._bound = {*map(bound_by, self._parents), *parameters}
        self.is_ours = names.name.partition(".")[0] == "raft_ref"
        # Two modules of the core need reflection, and are exempt from most checks.
        self._is_machinery = names.name in allowed.MACHINERY
        self.imported: list[ModuleType] = []
        """The modules that it names, apart from Python's own."""
        self.of_spec: list[str] = []
        """The modules of `spec` that it names."""
        self._declaration = names.only_for("variant")
        by_line: dict[SourceLine, str] = {}
        for node, what in self._doubts():
            by_line.setdefault(self._line(node), what)
        self.refusals = [*map(ModuleRefusal._make, sorted(by_line.items()))]

    def _line(self, node: ast.AST) -> SourceLine:
        return SourceLine(self._names.file, getattr(node, "lineno", 1))

    def _doubts(self) -> Iterator[_Doubt]:
        names = self._names
        if not names.is_as_compiled:
            yield names.tree, "a module whose .pyc file has other code: delete its __pycache__"
        for statement, found in names.imports.items():
            if isinstance(found, str):
                yield statement, _unknown(found)
            else:
                yield from (it for each in found for it in self._of_module(statement, each.value))
        for statement, name in names.imported_as:
            if name.startswith("__"):
                yield statement, f"an import as the special name {name}: use an ordinary name"
        read = set()
        for node, local in chain.from_iterable(map(names.evaluated, names.statements)):
            if isinstance(node, ast.Name) and node.id not in local:
                read.add(node.id)
                yield from self._of_global(node)
            if not self._is_machinery:
                yield from self._of_syntax(node, local)
        for script in names.scripts:
            yield from self._of_script(script, read)

    def _scope_of(self, node: ast.AST) -> ast.AST | None:
        """The function or class in whose definition a node is."""
        while (node := self._parents[node]) is not self._names.tree:
            if isinstance(node, Definition | ast.ClassDef):
                return node
        return None

    def _of_script(self, script: ast.If, read: set[str]) -> Iterator[_Doubt]:
        """The step must be the same as after an import. So a script may do only what a function
        may, and use `_OF_SYS`. ``read`` has the globals that the rest of the module uses."""
        for node, local in chain.from_iterable(map(self._names.evaluated, script.body)):
            is_import = isinstance(node, ast.Import) and ast.unparse(node) == "import sys"
            name = "sys" if is_import else bound_by(node)
            is_stored = isinstance(getattr(node, "ctx", None), ast.Store | ast.Del)
            if (name in read and name not in local) or (is_stored and name is None):
                yield node, f"a script that changes {name or ast.unparse(node)}: {_OWN_FILE}"
            elif isinstance(node, ast.stmt):
                if not (is_import or isinstance(node, _IN_A_FUNCTION)):
                    yield node, f"{ast.unparse(node).splitlines()[0]} in a script: {_OWN_FILE}"
            elif isinstance(node, ast.Name) and node.id == "sys":
                if (used := ast.unparse(self._parents[node])) not in _OF_SYS:
                    yield node, f"{used} in a script: {_OWN_FILE}"
            elif isinstance(node, ast.Name) and node.id not in local:
                yield from self._of_global(node)
            else:
                yield from self._of_syntax(node, local)

    # --- statements and attributes ---------------------------------------------------------------

    def _of_syntax(self, node: ast.AST, local: frozenset[str]) -> Iterator[_Doubt]:
        if isinstance(node, ast.stmt):
            yield from self._of_statement(node)
            yield from self._of_class(node) if isinstance(node, ast.ClassDef) else ()
        elif isinstance(node, ast.Attribute):
            if not isinstance(node.ctx, ast.Load) and not self._initializes(node):
                yield node, f"a change of {ast.unparse(node)}: define it once, or use --mutant"
            elif not self._calls_base(node):
                yield from _of_attribute(node, node.attr)
        elif isinstance(node, ast.MatchClass):
            yield from (it for name in node.kwd_attrs for it in _of_attribute(node, name))
        elif isinstance(node, ast.NamedExpr) and node.target.id not in local:
            yield node, ":= outside a function: use an assignment"

    def _of_statement(self, node: ast.stmt) -> Iterator[_Doubt]:
        scope = self._scope_of(node)
        name = bound_by(node) or ""
        kinds = _DEFINITIONS if isinstance(scope, ast.ClassDef) else _IN_A_FUNCTION
        is_text = isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)
        if not (is_text or isinstance(node, kinds if scope else _AT_THE_TOP)):
            advice = "import and define each name once, at the top of the module"
            yield node, f"the statement {ast.unparse(node).splitlines()[0]} here: {advice}"
        elif scope is None and name.startswith("__"):
            yield node, f"the special name {name}: {_ELSEWHERE}"
        elif scope is None and type(self._names.namespace.get(name)) in _MUTABLE:
            yield node, f"{name}, which a decorator makes a collection: write it out in brackets"

    def _initializes(self, node: ast.Attribute) -> bool:
        """Whether a constructor assigns to its new instance."""
        method = self._scope_of(node)
        if not isinstance(method, ast.FunctionDef) or method.decorator_list:
            return False
        own = [each.arg for each in (*method.args.posonlyargs, *method.args.args)][:1]
        is_kept = all(bound_by(each) not in own for each in ast.walk(method))
        is_constructor = method.name == "__init__" and is_kept
        is_method = isinstance(self._parents[method], ast.ClassDef)
        return is_constructor and is_method and [ast.unparse(node.value)] == own

    def _of_class(self, node: ast.ClassDef) -> Iterator[_Doubt]:
        """Even a class that no step uses must run no code of its own when others are defined."""
        for option in (it for it in node.keywords if it.arg != "total"):  # of a TypedDict
            yield node, f"a class with {ast.unparse(option)}: use a frozen dataclass without it"
        for each in node.body:
            if (name := bound_by(each) or "").startswith("__") and name not in SPECIAL_METHODS:
                yield each, f"the special method {name}: use a method with an ordinary name"

    def _calls_base(self, node: ast.Attribute) -> bool:
        """Whether a constructor calls that of its base class."""
        match self._parents[node]:
            case ast.Call(ast.Attribute(ast.Call(function, [], []), "__init__") as own):
                is_super = own is node and self._is_one_of(function, {super})
                return is_super and getattr(self._scope_of(node), "name", None) == "__init__"
            case _:
                return False

    # --- names -----------------------------------------------------------------------------------

    def _of_module(self, node: ast.AST, module: object) -> Iterator[_Doubt]:
        """Note a module, so that it is checked in turn."""
        if not isinstance(module, ModuleType) or is_of_python(module):
            return
        if _is_of_spec(module) and self._declaration:
            self.of_spec.append(module.__name__)
        elif module.__name__.partition(".")[0] in ("model_check", "spec"):
            yield node, f"{module.__name__}, which is part of the checker: copy what the step needs"
        elif LoadedModule.of(module).file.endswith(".py"):
            self.imported += [] if module in self.imported else [module]
        elif not is_only_a_folder(module):
            yield node, _unknown(module.__name__)

    def _of_global(self, node: ast.Name) -> Iterator[_Doubt]:
        if node.id.startswith("__"):
            is_in_class = isinstance(self._scope_of(node), ast.ClassDef)
            known = allowed.SPECIAL_CLASS_VARIABLES if is_in_class else allowed.SPECIAL_VARIABLES
            is_known = node.id in known or (self._is_machinery and node.id == "__name__")
            if not is_known:
                yield node, f"the special name {node.id}: use a def, or an ordinary name"
        elif not isinstance(node.ctx, ast.Load):
            yield from self._of_assignment(node)
        else:
            for meaning in self._names.meanings(node.id):
                for own, each in (path := [*self._names.followed(node, meaning)]):
                    yield from self._of_module(own, each.value)
                yield from self._of_use(*path[-1])

    def _of_use(self, node: ast.expr, meaning: Meaning) -> Iterator[_Doubt]:
        value = meaning.value
        origin = origin_of(meaning)
        if _is_of_spec(meaning.home) and not isinstance(value, ModuleType):
            if node not in self._declaration:
                advice = "use it only to declare the variant, and let no step read that"
                yield node, f"{ast.unparse(node)}, which is part of the checker: {advice}"
        elif isinstance(value, ModuleType):
            if not self._is_machinery:
                text = ast.unparse(node)
                yield node, f"the module {text} as a value: name its members, as in {text}.name"
        elif origin is not None:
            if not self._is_allowed(node, origin):
                name = origin.removeprefix("builtins.")
                advice = "write its value as a constant, or " + _ELSEWHERE
                yield node, f"{name}, which may read or change the program's state: {advice}"
        elif not self._is_machinery:
            if callable(value) and _is_of_machinery(value):
                yield node, f"{meaning.name}, which inspects or changes classes: {_ELSEWHERE}"
            yield from self._of_collection(node, meaning)

    def _is_allowed(self, node: ast.expr, name: str) -> bool:
        """Whether the object of the standard library with this full name may be used here."""
        if name in allowed.PURE or (self._is_machinery and name in allowed.OF_MACHINERY):
            return True
        if name in allowed.BY_CONSTANT:
            match self._parents[node]:
                case ast.Call(function, [owner, ast.Constant(str(attribute)), *_]):
                    is_plain = function is node and not isinstance(owner, ast.Starred)
                    return is_plain and not any(_of_attribute(node, attribute))
                case ast.Call():
                    return self.is_ours  # by the names of its features
                case _:
                    return False
        if name in allowed.OF_HASHES:
            return getattr(self._scope_of(node), "name", None) == "__hash__"
        if name == "functools.wraps":  # its options name attributes to change
            match self._parents[node]:
                case ast.Call(_, [wrapped], []) if not isinstance(wrapped, ast.Starred):
                    pass
                case _:
                    return False
        return name in allowed.DECORATORS and self._decorates(node)

    def _decorates(self, node: ast.AST) -> bool:
        """Whether a function is applied only to the definition that follows it. A user's decorator
        between the two could hand it any other object."""
        parent = self._parents[node]
        if isinstance(parent, ast.Call) and parent.func is node:
            return self._decorates(parent)
        decorators = getattr(parent, "decorator_list", [])
        if node not in decorators:
            return False
        inner = decorators[decorators.index(node) + 1 :]
        return self.is_ours or all(map(self._is_known_decorator, inner))

    def _is_known_decorator(self, node: ast.expr) -> bool:
        function = first = node.func if isinstance(node, ast.Call) else node
        while isinstance(first, ast.Attribute):
            first = first.value
        if not isinstance(first, ast.Name) or first.id in self._bound:
            return False
        ends = [[*self._names.followed(first, it)][-1] for it in self._names.meanings(first.id)]
        return all(own is function and origin_of(it) in allowed.DECORATORS for own, it in ends)

    # --- lists, sets and dicts -------------------------------------------------------------------

    def _of_assignment(self, node: ast.Name) -> Iterator[_Doubt]:
        """A global collection must be new, so that nothing else refers to it."""
        is_mutable = type(self._names.namespace.get(node.id)) in _MUTABLE
        if not is_mutable or self._scope_of(node) is not None:
            return
        match self._parents[node]:
            case ast.Assign([_], value) | ast.AnnAssign(value=value) if self._is_new(value):
                pass
            case _:
                advice = "write it out in brackets, or use a tuple or a frozenset"
                yield node, f"{node.id}, which other code may refer to and change: {advice}"

    def _is_new(self, node: ast.expr | None) -> bool:
        if isinstance(node, ast.Call):
            return self._is_one_of(node.func, {*_MUTABLE, sorted})
        return isinstance(node, _DISPLAYS)

    def _is_one_of(self, node: ast.expr, functions: set[Any] | frozenset[Any]) -> bool:
        """Whether a node is a global name that can only stand for one of these functions."""
        if not isinstance(node, ast.Name):
            return False
        meanings = self._names.meanings(node.id)
        is_known = all(any(it.value is each for each in functions) for it in meanings)
        return bool(meanings) and is_known and node.id not in self._bound

    def _of_collection(self, node: ast.expr, meaning: Meaning) -> Iterator[_Doubt]:
        if type(meaning.value) in _MUTABLE and not self._reads(node):
            advice = "only index, search or iterate over it, or make it a tuple or a frozenset"
            yield node, f"a use of {ast.unparse(node)} that may change it: {advice}"

    def _reads(self, node: ast.expr) -> bool:
        """Whether this use of a list, set or dict can neither change it nor pass it on."""
        match parent := self._parents[node]:
            case ast.Subscript(value, ctx=ast.Load()):
                return value is node
            case ast.Attribute(attr=name):
                return name in allowed.READING_METHODS
            case ast.Compare(_, [ast.In() | ast.NotIn()], [container]):
                return container is node
            case ast.Call(function, [_], []):
                return self._is_one_of(function, allowed.READING_FUNCTIONS)
            case ast.keyword("metadata"):
                call = self._parents[parent]
                return isinstance(call, ast.Call) and self._is_one_of(call.func, {field})
            case ast.Dict(keys, values):
                # A key of None stands for ``**node``.
                return (None, node) in zip(keys, values, strict=True)
            case _:
                return isinstance(parent, ast.For | ast.comprehension | ast.Starred)


def _of_attribute(node: ast.AST, name: str) -> Iterator[_Doubt]:
    is_special = name.startswith("__") or (name.startswith("_") and name.endswith("_"))
    if (is_special and name != "__name__") or name in allowed.INTERNALS:
        yield node, f"the attribute {name}, which is Python's own: use a field or a method"


def _is_of_spec(module: ModuleType | None) -> bool:
    return module is not None and module.__name__.partition(".")[0] == "spec"


def _is_of_machinery(value: object) -> bool:
    home = getattr(value, "__module__", None)
    is_description = home == "raft_ref.schema" and isinstance(value, type)
    return home in allowed.MACHINERY and not is_description
