"""The changes to the copy of a checkout.

The lab's interface is wrapped by renaming a declaration, whatever its body is. All other edits
insert a call that can only delay a goroutine, or read the clock.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass

from model_check.wiretap.lab.checkout import CALL, CONSTRUCTOR, PERSISTER
from model_check.wiretap.lab.go_source import GoEdit, GoFile

HOOK = "raftrefhook"
MODULE = "checkout"
HOOK_IMPORT = f'import {HOOK} "{MODULE}/{HOOK}"'
RENAMED = "raftref"
"""The prefix of a declaration that is wrapped."""

_STAND_INS = {
    "time": ("Now", "Since", "Until"),
    "runtime": ("GOMAXPROCS",),
    "math/rand": ("Seed",),
    "os/signal": ("Notify",),
}
"""By package, the functions that the hook replaces in virtual time."""
_LOOP = r"^[ \t]*(?:\w+:\s*)?for\b([^{}\n]*)\{(?=[ \t\r]*$)"
_LOCK = r"^[ \t]*(\w+)(?:\.\w+)*\.R?Lock\(\)"
_SERVICE = r"^func\s+(MakeService)\s*\("
_COPY = r"^func\s*\(\s*(\w+)\s+\*Persister\s*\)\s*(?:Copy|Checkpoint)\s*\(\s*\)[^{\n]*\{"

_CALL_WRAPPER = f"""
func (end *ClientEnd) Call(method string, args interface{{}}, reply interface{{}}) bool {{
	return {HOOK}.Call(end, method, args, reply, end.{RENAMED}Call)
}}"""
_SERVICE_WRAPPER = f"""
func MakeService(receiver interface{{}}) *Service {{
	return {RENAMED}MakeService({HOOK}.Service(receiver))
}}"""
_CONSTRUCTOR_WRAPPER = f"""
var Make = {RENAMED}Make
func init() {{ {HOOK}.Tap(&Make) }}"""
_NEW_PERSISTER = f"""
func init() {{ {HOOK}.NewPersister = func() interface{{}} {{ return MakePersister() }} }}"""


@dataclass(frozen=True, kw_only=True)
class BuildKind:
    """The purpose of a copy."""

    is_test: bool
    """Whether for a test of the lab, not for steered runs."""
    is_virtual: bool
    copies_loop_variables: bool = False
    """Whether the code expects a new variable in each turn, and Go is too old for that."""


def hooked(file: GoFile, kind: BuildKind, edits: list[GoEdit], *, is_solution: bool) -> str:
    """The text of the copy, with these ``edits`` and the hook's."""
    package = file.find(r"\bpackage\s+\w+")
    if package is None:
        return file.text
    own, added = list(_insertions(file, kind, is_solution=is_solution)), []
    for edit, declaration in _wrappers(file, kind):
        own.append(edit)
        added.append(declaration)
    if kind.is_virtual:
        for edit, declaration in _stand_ins(file):
            own.append(edit)
            added.append(declaration)
    if own:
        own.append(GoEdit(package.end(), package.end(), f"; {HOOK_IMPORT}"))
    if kind.copies_loop_variables:
        own += _loop_variables(file)
    text = file.edited([*edits, *own])
    return "\n".join([f"//line {file.path}:1", text, f"//line {HOOK}.go:1", *added, ""])


def _wrappers(file: GoFile, kind: BuildKind) -> Iterator[tuple[GoEdit, str]]:
    wrappers = {CALL: _CALL_WRAPPER}
    if kind.is_test:
        wrappers |= {_SERVICE: _SERVICE_WRAPPER, CONSTRUCTOR: _CONSTRUCTOR_WRAPPER}
    elif file.find(PERSISTER):
        yield GoEdit(0, 0, ""), _NEW_PERSISTER
    for pattern, wrapper in wrappers.items():
        if found := file.find(pattern):
            yield GoEdit(found.start(1), found.start(1), RENAMED), wrapper


def _stand_ins(file: GoFile) -> Iterator[tuple[GoEdit, str]]:
    for each in file.imports:
        name = each.alias or each.path.rpartition("/")[2]
        for function in _STAND_INS.get(each.path, ()):
            for found in file.find_all(rf"(?<![.\w])({re.escape(name)})\.{function}\("):
                # The declaration keeps the import in use.
                yield GoEdit(*found.span(1), HOOK), f"var _ = {name}.{function}"


def _insertions(file: GoFile, kind: BuildKind, *, is_solution: bool) -> Iterator[GoEdit]:
    def after(found: re.Match[str], call: str) -> GoEdit:
        return GoEdit(found.end(), found.end(), f" {HOOK}.{call};")

    for found in file.find_all(_LOOP):
        header = found[1]
        channel = re.fullmatch(r"\s*([^\W_]\w*)\s*:=\s*range\s+(\w+)\s*", header)
        if channel and kind.is_test and not is_solution and re.search("(?i)ch|apply", channel[2]):
            yield after(found, f"Received({channel[2]}, {channel[1]})")
        # A loop that counts or ranges will end by itself.
        is_open = not re.search(r"\brange\b|\bfunc\b|;.*;\s*\S", header)
        if is_open and kind.is_virtual and is_solution and header.count("(") == header.count(")"):
            place = f"{file.path.name}:{file.line_at(found.end())}"
            yield after(found, f"Loop({json.dumps(place, ensure_ascii=False)})")
    if kind.is_test:
        yield from (after(each, f"Copied({each[1]})") for each in file.find_all(_COPY))
    if is_solution:
        receivers = {each[1] for each in file.find_all(r"^func\s*\(\s*(\w+)\s+\*")}
        for found in file.find_all(_LOCK):
            owner = found[1] if found[1] in receivers else "nil"
            yield GoEdit(found.start(1), found.start(1), f"{HOOK}.Pause({owner}); ")


def _loop_variables(file: GoFile) -> Iterator[GoEdit]:
    """Since Go 1.22, each turn has its own variables. An older Go compiles such code without a
    word, and all goroutines of a loop then call the last peer."""
    for found in file.find_all(_LOOP):
        end = file.closing(found.end())
        body, (declared, is_new, _) = file.code[found.end() : end], found[1].partition(":=")
        is_range = re.search(r"\brange\b", found[1])
        names = [
            name
            for name in re.findall(r"\w+", declared if is_new else "")
            if name != "_"
            and (is_range or not re.search(rf"\b{name}\s*(\+\+|--|[-+*/]?=[^=])", body))
        ]
        is_literal = re.search(r"\][\w.*]+$", found[1])  # the brace is that of []int{
        if names and not is_literal and re.search(r"\bfunc\b|&", body):
            copies = "".join(f" {name} := {name}; _ = {name};" for name in names)
            yield GoEdit(found.end(), found.end(), f"{copies} {{")
            yield GoEdit(end, end, "}")
