"""Instruments the copy of a student's Go source, so that its runs can be recorded and disturbed.

``raft-ref lab`` checks a solution of the Raft lab of MIT's 6.5840. The *hook* is its Go package
that records the messages and injects faults.

The edits make the copy call the hook, in ``hook/``. The lab's interface is wrapped by renaming a
declaration, whatever its body is: ``Call`` becomes ``raftrefCall``, and a new ``Call`` goes through
the hook. The other calls of the hook only observe or delay a goroutine. No edit moves a line, so
Go's messages name the student's own lines.
"""

import json
import re
from collections.abc import Iterator
from dataclasses import dataclass

from model_check.lab.checkout import CALL, CONSTRUCTOR, PERSISTER
from model_check.lab.go_source import GoEdit, GoFile

HOOK = "raftrefhook"
"""The name of the hook's Go package."""
MODULE = "checkout"
"""The name of the Go module that holds the copy."""
HOOK_IMPORT = f'import {HOOK} "{MODULE}/{HOOK}"'
RENAMED_PREFIX = "raftref"
"""The prefix of a declaration that is wrapped."""

_LOCK = r"^[ \t]*(\w+)(?:\.\w+)*\.R?Lock\(\)"
"""Matches a statement such as ``rf.mu.Lock()``. Its group is ``rf``."""
_SERVICE = r"^func\s+(MakeService)\s*\("
"""Matches the declaration of the function that registers a receiver of RPCs."""
_COPY = r"^func\s*\(\s*(\w+)\s+\*Persister\s*\)\s*(?:Copy|Checkpoint)\s*\(\s*\)[^{\n]*\{"
"""Matches the method that copies the simulated disk, which the tests call to crash a server."""

_CALL_WRAPPER = f"""
func (end *ClientEnd) Call(method string, args interface{{}}, reply interface{{}}) bool {{
	return {HOOK}.Call(end, method, args, reply, end.{RENAMED_PREFIX}Call)
}}"""
_SERVICE_WRAPPER = f"""
func MakeService(receiver interface{{}}) *Service {{
	return {RENAMED_PREFIX}MakeService({HOOK}.Service(receiver))
}}"""
_CONSTRUCTOR_WRAPPER = f"""
var Make = {RENAMED_PREFIX}Make
func init() {{ {HOOK}.Tap(&Make) }}"""
_NEW_PERSISTER = f"""
func init() {{ {HOOK}.NewPersister = func() interface{{}} {{ return MakePersister() }} }}"""


@dataclass(frozen=True, kw_only=True)
class BuildKind:
    """The settings that decide how a copy is instrumented and built."""

    is_test: bool
    """Whether one of the course's tests drives the Raft. If not, the hook does, with random
    faults."""
    is_virtual: bool
    """Whether the copy runs in virtual time, which jumps whenever all goroutines sleep."""
    copies_loop_variables: bool = False
    """Whether the code expects new loop variables in each iteration, and Go is too old for that."""


def hooked(file: GoFile, kind: BuildKind, edits: list[GoEdit], *, is_solution: bool) -> str:
    """Return the instrumented text of ``file``, with the further ``edits`` of the caller.

    ``is_solution`` says whether the student wrote the file, not the course.
    """
    package = file.find(r"\bpackage\s+\w+")
    if package is None:
        return file.text
    hook_edits = list(_insertions(file, kind, is_solution=is_solution))
    added = []
    for edit, declaration in _wrappers(file, kind):
        hook_edits.append(edit)
        added.append(declaration)
    if hook_edits:
        hook_edits.append(GoEdit(package.end(), package.end(), f"; {HOOK_IMPORT}"))
    if kind.copies_loop_variables:
        hook_edits += _loop_variable_copies(file)
    text = file.edited([*edits, *hook_edits])
    # The //line directives make Go name the student's file, instead of the copy.
    return "\n".join([f"//line {file.path}:1", text, f"//line {HOOK}.go:1", *added, ""])


def _wrappers(file: GoFile, kind: BuildKind) -> Iterator[tuple[GoEdit, str]]:
    """Yield, for each function of the lab to wrap, the edit that renames it and code to append."""
    wrappers = {CALL: _CALL_WRAPPER}
    if kind.is_test:
        wrappers |= {_SERVICE: _SERVICE_WRAPPER, CONSTRUCTOR: _CONSTRUCTOR_WRAPPER}
    elif file.find(PERSISTER):
        # The edit is empty: the persister is registered with the hook, and not renamed.
        yield GoEdit(0, 0, ""), _NEW_PERSISTER
    for pattern, wrapper in wrappers.items():
        if found := file.find(pattern):
            yield GoEdit(found.start(1), found.start(1), RENAMED_PREFIX), wrapper


def _insertions(file: GoFile, kind: BuildKind, *, is_solution: bool) -> Iterator[GoEdit]:
    """Yield the edits that insert a call of the hook.

    - ``Received`` records applied entries, in a test's loop such as ``for m := range applyCh {``.
    - ``Loop`` shows the scheduler a loop such as ``for !rf.killed() {``, which may never sleep.
    - ``Copied`` notes a crash, when a test copies a server's disk.
    - ``Pause`` stops the goroutines of a crashed server before ``rf.mu.Lock()``. In real time, it
      also delays them at random, to provoke races.
    """

    def call_at(position: int, call: str) -> GoEdit:
        return GoEdit(position, position, f" {HOOK}.{call};")

    for loop in file.loops:
        channel = re.fullmatch(r"\s*([^\W_]\w*)\s*:=\s*range\s+(\w+)\s*", loop.header)
        if channel and kind.is_test and not is_solution and re.search("(?i)ch|apply", channel[2]):
            yield call_at(loop.start, f"Received({channel[2]}, {channel[1]})")
        # A loop that counts or ranges will end by itself.
        may_spin = not re.search(r"\brange\b|;.*;\s*\S", loop.header, re.DOTALL)
        if may_spin and kind.is_virtual and is_solution:
            location = f"{file.path.name}:{file.line_at(loop.start)}"
            yield call_at(loop.start, f"Loop({json.dumps(location, ensure_ascii=False)})")
    if kind.is_test:
        for method in file.find_all(_COPY):
            yield call_at(method.end(), f"Copied({method[1]})")
    if is_solution:
        receivers = {method[1] for method in file.find_all(r"^func\s*\(\s*(\w+)\s+\*")}
        for found in file.find_all(_LOCK):
            owner = found[1] if found[1] in receivers else "nil"
            yield GoEdit(found.start(1), found.start(1), f"{HOOK}.Pause({owner}); ")


def _loop_variable_copies(file: GoFile) -> Iterator[GoEdit]:
    """Yield edits that begin a loop's body with ``peer := peer``, if it may capture ``peer``.

    Since Go 1.22, each iteration has its own variables. An older Go silently compiles code that
    relies on this, and all goroutines of a loop then call the last peer. A counter that the body
    assigns to is not copied.
    """
    for loop in file.loops:
        body = file.code[loop.start : loop.end]
        declared, is_new, _ = loop.header.partition(":=")
        is_range = re.search(r"\brange\b", loop.header)
        names = [
            name
            for name in re.findall(r"\w+", declared if is_new else "")
            if name != "_"
            and (is_range or not re.search(rf"\b{name}\s*(\+\+|--|[-+*/]?=[^=])", body))
        ]
        if names and re.search(r"\bfunc\b|&", body):
            copies = "".join(f" {name} := {name}; _ = {name};" for name in names)
            yield GoEdit(loop.start, loop.start, f"{copies} {{")
            yield GoEdit(loop.end, loop.end, "}")
