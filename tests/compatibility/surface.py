"""The public surface of raft-ref, as sorted lines: one fact each.

To record a release, run this file with a Python in which that release is installed from a clone:

    python -P tests/compatibility/surface.py --record > tests/compatibility/releases/ID/surface.txt

A release records only its version and the lines that no earlier one has. Without ``--record``, this
prints all lines that hold, even if only through ``compat``.

==============================  ==================================================================
``version V``
``extra E``, ``entry-point``    of the package
``command C``                   and its ``option``, ``argument``, ``choice`` and so on
``default C OPTION = V``        also of pytest's options
``exit C VERDICT N``
``id KIND ID``                  of rules, properties, milestones, profiles and mutants
``module M``                    a public module; up to 0.5.0, any module
``name M:N``                    a public name; ``M:N.A`` is an attribute of a class
``position M:N(P) I``           of a parameter; ``default M:N(P) = V`` is its default
``call M:N(P, Q)``              a call needs no other arguments
``subclass M:N(F, G)``          a subclass needs no other methods
``replaceable M:F(P, Q)``       ``--mutant FILE.py:F`` replaces it, and it is called with these
==============================  ==================================================================
"""

import ast
import dataclasses
import enum
import inspect
import sys
import tomllib
import warnings
from functools import cache, reduce
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path

import click

import raft_ref

PACKAGES = ("raft_ref", "spec", "model_check")
SOURCES = Path(raft_ref.__file__).parents[1]
RELEASES = Path(__file__).parent / "releases"

API = tomllib.loads((Path(__file__).parents[2] / "public-api.toml").read_text("utf-8"))
PUBLIC = {module: names for topic in API["names"].values() for module, names in topic.items()}


@cache
def recorded():
    """By release, the lines that it added to the surface."""
    files = sorted(RELEASES.glob("*/surface.txt"))
    return {file.parent.name: file.read_text("utf-8").splitlines() for file in files}


def surface(earlier=()):
    """The lines of the installed release, and those of ``earlier`` about Python that still hold."""
    parts = package_lines(), command_lines(), id_lines(), module_lines(earlier)
    return set(python_lines(earlier)).union(*parts)


def _after(word, lines):
    return {line.partition(" ")[2] for line in lines if line.startswith(f"{word} ")}


@cache
def _found(place):
    """The object at ``module:name.attribute``, in a tuple; None if there is none."""
    module, _, path = place.partition(":")
    with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
        try:
            return (reduce(getattr, path.split(".") if path else (), import_module(module)),)
        except (ModuleNotFoundError, AttributeError):
            return None


def _first(*places):
    """The object at the first of ``places`` that this release has."""
    return next(found[0] for found in map(_found, places) if found)


# --- the package and the command line ------------------------------------------------------------


@cache
def _project():
    return tomllib.loads((SOURCES / "pyproject.toml").read_text("utf-8"))["project"]


def package_lines():
    project = _project()
    yield f"version {project['version']}"
    yield from (f"extra {name}" for name in project["optional-dependencies"])
    for group, points in {"console_scripts": project["scripts"], **project["entry-points"]}.items():
        yield from (f"entry-point {group} {name}" for name in points)


def command_lines():
    yield from _click_lines("raft-ref", _first("model_check.cli.main:cli", "model_check.cli:cli"))
    yield from _plugin_lines()
    yield from _exit_lines()


def _click_lines(words, command):
    yield f"command {words}"
    arguments = [each for each in command.params if isinstance(each, click.Argument)]
    for each in command.params:
        if each in arguments:
            where = f"{words} #{arguments.index(each)}"
            yield f"argument {where}{' ...' if each.nargs == -1 else ''}"
        else:
            where = f"{words} {max(each.opts, key=len)}"
            kind = "flag" if each.is_flag or each.count else "value"
            yield from (f"option {words} {flag} {kind}" for flag in each.opts + each.secondary_opts)
        yield from (f"choice {where} {choice}" for choice in getattr(each.type, "choices", ()))
        if each.multiple:
            yield f"repeatable {where}"
        if not each.required:
            yield f"optional {where}"
            default = each.to_info_dict()["default"]
            if default not in (None, False, (), []) or type(default) in (int, float):
                yield f"default {where} = {_shown(default)}"
            else:
                yield f"default {where} = unset"
    for word in getattr(command, "commands", ()):
        yield from _click_lines(f"{words} {word}", command.commands[word])


def _plugin_lines():
    lines = []

    class Parser:
        def getgroup(self, *_):
            return self

        def addoption(self, flag, *, action="store", choices=(), default=None, **_):
            lines.append(f"option pytest {flag} {action}")
            lines.append(f"default pytest {flag} = {_shown(default) if default else 'unset'}")
            lines.extend(f"choice pytest {flag} {choice}" for choice in choices)

    import_module(_project()["entry-points"]["pytest11"]["raft-ref"]).pytest_addoption(Parser())
    return lines


def _exit_lines():
    """From the tables ``EXIT_CODES`` and the constants ``EXIT_...`` of the command line."""
    commands = ("model_check.cli", "model_check.commands", "raft_ref.entry.cli")
    for module in (name for name in _files() if name.startswith(commands)):
        if "\nEXIT_" not in _files()[module].read_text("utf-8"):
            continue
        command = module.rpartition(".")[2].replace("main", "cli")
        for name in _defined(module):
            value = getattr(import_module(module), name)
            if name.startswith("EXIT_"):
                codes = value if isinstance(value, dict) else {name.removeprefix("EXIT_"): value}
                for verdict, code in codes.items():
                    word = getattr(verdict, "__name__", verdict).lower().replace("_", "")
                    yield f"exit {command} {word.removesuffix('history')} {code}"


def id_lines():
    mutants = _first(
        "model_check.raft.mutants.catalogue:ALL_MUTANTS", "model_check.mutants:MUTANTS"
    )
    ids = {
        "rule": _first("spec.rules:RULES_BY_ID"),
        "property": _first("spec.properties:PROPERTY_NAMES"),
        "milestone": [each.name for each in _first("spec.milestones:MILESTONES")],
        "profile": _first("spec.monitor.profiles:PROFILES", "spec.profiles:PROFILES"),
        "mutant": [
            *mutants,
            *(_found("model_check.compat.renamed_ids:RENAMED_MUTANTS") or [()])[0],
        ],
    }
    return [f"id {kind} {each}" for kind, named in ids.items() for each in named]


# --- Python --------------------------------------------------------------------------------------


@cache
def _files():
    """The files of the modules, by name."""
    files = {}
    for path in (path for package in PACKAGES for path in (SOURCES / package).rglob("*.py")):
        parts = path.relative_to(SOURCES).with_suffix("").parts
        is_module = (path.parent / "__init__.py").exists()
        if is_module and "compat" not in parts:
            files[".".join(parts).removesuffix(".__init__")] = path
    return files


def module_lines(earlier=()):
    with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
        promised = {*PUBLIC, *API["replaceable"], *_after("module", earlier)}
        return [f"module {name}" for name in promised if name in _files() or _is_found(name)]


def _is_found(module):
    try:
        return module in sys.modules or find_spec(module) is not None
    except ModuleNotFoundError:  # its package
        return False


def _defined(module):
    """The names without an underscore that a module defines, apart from type variables."""
    for statement in ast.parse(_files()[module].read_text("utf-8")).body:
        match statement:
            case ast.Assign(value=ast.Call(func=ast.Name(id="TypeVar" | "ParamSpec"))):
                pass
            case (
                ast.FunctionDef(name=name)
                | ast.ClassDef(name=name)
                | ast.AnnAssign(target=ast.Name(id=name))
                | ast.Assign(targets=[ast.Name(id=name)])
            ) if name[0] != "_":
                yield name


def places(modules):
    """The names in a table of the list, each as ``module:name``."""
    return {f"{module}:{name}" for module, names in modules.items() for name in names}


def python_lines(earlier=()):
    old = {place for place in _after("name", earlier) if "." not in place.partition(":")[2]}
    for place in places(PUBLIC) | old:
        for value in _found(place) or ():
            yield from _value_lines(place, value)
    yield from (f"call {each}" for each in _after("call", earlier) if _can_call(each))
    yield from (f"subclass {each}" for each in _after("subclass", earlier) if _can_subclass(each))
    for functions in _found("model_check.raft.own_core:CORE_FUNCTIONS") or ():
        for name, function in functions.items():
            if name in API["replaceable"].get(function.__module__, ()):
                parameters = ", ".join(inspect.signature(function).parameters)
                yield f"replaceable {function.__module__}:{name}({parameters})"


def _is_ours(value):
    return value.__module__.partition(".")[0] in PACKAGES


def _value_lines(place, value):
    yield f"name {place}"
    if isinstance(value, enum.EnumType):
        yield from (f"name {place}.{member}" for member in value.__members__)
    elif isinstance(value, type) and _is_ours(value):
        yield from _class_lines(place, value)
    elif inspect.isfunction(inspect.unwrap(value)):
        yield from _signature_lines(place, value)


_OPERATORS = {"__lt__", "__le__", "__gt__", "__ge__", "__enter__", "__iter__", "__len__"}


def _class_lines(place, kind):
    if inspect.isabstract(kind):
        yield f"subclass {place}({', '.join(sorted(kind.__abstractmethods__))})"
    elif not getattr(kind, "_is_protocol", False) and not issubclass(kind, BaseException):
        yield from _signature_lines(place, kind)
    bases = [base for base in kind.__mro__ if _is_ours(base)]
    for name in {name for base in bases for name in (*vars(base), *inspect.get_annotations(base))}:
        if name[0] != "_" or name in _OPERATORS:
            yield f"name {place}.{name}"
        member = None if name[0] == "_" else getattr(kind, name, None)
        if inspect.isfunction(member) or inspect.ismethod(member):
            yield from _signature_lines(f"{place}.{name}", member)


def _signatures(value):
    """The parameters of each way to call ``value``; see `raft_ref.compat.changes`."""
    function = value.__init__ if isinstance(value, type) else value
    for each in (inspect.signature(value), *getattr(function, "earlier_signatures", list)()):
        yield [parameter for parameter in each.parameters.values() if parameter.name != "self"]


def _needed(parameters):
    variadic = (inspect.Parameter.VAR_POSITIONAL, inspect.Parameter.VAR_KEYWORD)
    return [p.name for p in parameters if p.default is p.empty and p.kind not in variadic]


def _signature_lines(place, value):
    for parameters in _signatures(value):
        yield f"call {place}({', '.join(_needed(parameters))})"
        for position, each in enumerate(parameters):
            if each.kind <= each.VAR_POSITIONAL:
                yield f"position {place}({each.name}) {position}"
            if each.default is not each.empty and repr(each.default) != "<deprecated>":
                yield f"default {place}({each.name}) = {_shown(each.default)}"


def _parsed(line):
    """The object, and the names in parentheses."""
    place, _, names = line.removesuffix(")").partition("(")
    return (_found(place) or [None])[0], set(filter(None, names.split(", ")))


def _can_call(line):
    value, given = _parsed(line)
    return callable(value) and any(
        set(_needed(parameters)) <= given <= {each.name for each in parameters}
        for parameters in _signatures(value)
    )


def _can_subclass(line):
    kind, given = _parsed(line)
    methods = {name: lambda: None for name in given}
    with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
        return kind is not None and not inspect.isabstract(type(kind)("Own", (kind,), methods))


def _shown(value):
    """A default, in a form that is the same in every process, and after a class has grown."""
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        fields = ((it, getattr(value, it.name)) for it in dataclasses.fields(value) if it.init)
        changed = [f"{each.name}={_shown(now)}" for each, now in fields if now != each.default]
        return f"({', '.join(changed)})" if changed else "its defaults"
    if isinstance(value, list | tuple):
        return f"[{', '.join(map(_shown, value))}]"
    if isinstance(value, set | frozenset):
        return _shown(sorted(value))
    return value.__name__ if callable(value) else repr(value)


if __name__ == "__main__":
    earlier = {line for each in recorded().values() for line in each}
    print(*sorted(surface() - earlier if "--record" in sys.argv else surface(earlier)), sep="\n")
