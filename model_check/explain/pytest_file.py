"""Generates a regression test from a counterexample: ``--show pytest``.

For a *core*, a Raft that is a pure Python step function, the actions are written as Python code.
For any other Raft, which an *adapter* program drives, the test holds the run in its saved text
form, and calls ``raft-ref conform replay``.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import fields, is_dataclass, replace
from textwrap import fill, indent
from typing import Any, NamedTuple

import raft_ref
from model_check.findings.stall import Stall
from model_check.kernel.actions import Action, Occur
from model_check.kernel.monitor import Violation
from model_check.raft.check import RaftReplay, Setup, reference_reach
from model_check.raft.custom_events import as_custom
from model_check.raft.monitored import core_steps
from model_check.raft.variants import names_of
from model_check.simulator.bursts import counted_texts, counter_in
from raft_ref import role_name
from raft_ref.disk import WriteCompleted
from raft_ref.support.text import printable
from spec.monitor.run import rule_violations

_SHIPPED = "raft_ref.", "model_check.kernel."


def as_pytest(setup: Setup, run: RaftReplay) -> str:
    """Return the source of a test file that replays ``run`` on the core.

    The test fails on a violation, and if the core does not take the run; see `_assertions`.
    If the run stops making progress (a `Stall`), the test has only the actions before the final
    fault-free phase, and generates that phase anew.
    """
    stall = run.violation if isinstance(run.violation, Stall) else None
    actions = [moment.action for moment in run.moments[: stall.begins if stall else None]]
    kinds = {type(action).__name__ for action in actions} or {"Occur"}
    function = "kernel.counterexample import replay"
    call = "replay(setup.system(), actions)"
    if stall is not None:
        function = "simulator.healing.replay import replay_healed"
        call = (
            f"replay_healed(setup, actions, down={sorted(stall.down)}, workload={stall.workload!r})"
        )
    return _TEST.format(
        core=_in_docstring(str(setup.named_core)).strip(),
        function=function,
        call=call,
        system_names=", ".join(sorted(kinds)),
        core_imports="\n".join(_imports(setup, run, actions)),
        test=_test_name(run.violation),
        about=_test_docstring(run.violation),
        setup=_wrapped_code(f"setup = {_setup_code(setup)}", 4),
        actions="\n".join(_wrapped_code(f"{item},", 8) for item in _actions_code(actions)),
        assertions=indent("\n".join(_assertions(setup, run, len(actions))), "    "),
    )


def _imports(setup: Setup, run: RaftReplay, actions: Sequence[Action[Any, Any]]) -> Iterator[str]:
    """Yield the lines that bind the names in the code of ``setup``, ``actions`` and assertions."""
    events = [action.event for action in actions if isinstance(action, Occur)]
    classes = {*_classes_in(actions)}
    of_core = {it.__name__ for it in classes if getattr(raft_ref, it.__name__, None) is it}
    own = {it.__name__ for it in classes if not it.__module__.startswith(_SHIPPED)}
    own &= names_of(setup.named_core).keys()
    if setup.age is not None:
        yield "from model_check.raft.age import ClusterAge"
    if any(map(as_custom, events)):
        yield "from model_check.raft.custom_events import custom_event"
    if own:
        yield "from model_check.raft.named_core import NamedCore"
        yield "from model_check.raft.variants import names_of"
    if names := of_core | (set() if run.violation else {"role_name"}):
        yield f"from raft_ref import {', '.join(sorted(names))}"
    if WriteCompleted() in events:
        yield "from raft_ref.disk import WriteCompleted"
    if own:
        # A plain import of the user's file would give other classes than those that the run uses.
        yield f"\nOWN = names_of({setup.named_core!r})"
        yield from (f'{name} = OWN["{name}"]' for name in sorted(own))


def _assertions(setup: Setup, run: RaftReplay, length: int) -> Iterator[str]:
    """Yield the lines which assert that the first ``length`` actions of ``run`` were taken.

    A run without a violation must also end in the same states. A counterexample must be taken up to
    its faulty step. What follows may need that step's wrong result, which a repair removes.
    """
    needed = _actions_up_to_fault(setup, run, length) if run.violation else length
    taken = "run.not_enabled is None"
    if needed < length:
        yield f"# After step {needed}, a repaired core may take another course."
        taken = f"len(run.moments) >= {needed}"
    yield f'assert {taken}, f"this step cannot be taken: {{run.not_enabled}}"'
    if run.violation is None:
        yield "assert ["
        yield "    (role_name(it.role), it.current_term, it.log.last_index, it.commit_index)"
        yield "    for it in run.last"
        yield "] == ["
        for it in run.last:
            end = role_name(it.role), it.current_term, it.log.last_index, it.commit_index
            yield f"    {end},"
        yield "]"


def _actions_up_to_fault(setup: Setup, run: RaftReplay, length: int) -> int:
    """Return how many of the first ``length`` actions of ``run`` a repaired core must take."""
    checker = replace(setup.checker, profile=setup.tolerated)
    breach = next(rule_violations(run.initial, core_steps(run.moments), checker), None)
    needed = min(breach.action, length) if breach else length
    if setup.mutant is None:
        return needed
    return reference_reach(setup, (moment.action for moment in run.moments[:needed]))


def _actions_code(actions: Sequence[Action[Any, Any]]) -> Iterator[str]:
    """Yield the source of the items of a list of ``actions``. Repeated actions, and long batches of
    log entries within an action, are compressed by `_items_code`."""

    def compress_entries(found: re.Match[str]) -> str:
        items = [*_items_code(re.findall(_ENTRY, found[0]))]
        return ", ".join(items) if items[1:] else f"{items[0]},"

    return _items_code(
        [re.sub(f"{_ENTRY}(, {_ENTRY})+", compress_entries, repr(action)) for action in actions]
    )


_ENTRY = r"Entry\([\w=, ']*\)"
"""Matches the `repr` of a log entry with a simple command."""


def _items_code(items: Sequence[str]) -> Iterator[str]:
    """Yield ``items`` of source code, with one starred expression for each long series of items
    that are equal or differ only in a counter.

    >>> [*_items_code([f"Read({number})" for number in range(1, 20)])]
    ['*(Read(n) for n in range(1, 20))']
    """
    for first, last, times in counted_texts(items):
        if times == 1:
            yield first
        elif (counter := counter_in(first, last)) is None:
            yield f"*[{first}] * {times}"
        else:
            before, start, after = counter
            is_in_string = before.count("'") % 2 == 1
            number = "' + str(n) + '" if is_in_string else "n"
            code = f"{before}{number}{after}".replace("str(n) + ''", "str(n)")
            yield f"*({code} for n in range({start}, {start + times}))"


_TEST = '''\
"""Needs raft-ref, installed for the Python that runs pytest. It tests {core}."""

from model_check.raft.check import Setup
from model_check.{function}
from model_check.raft.system import Bounds
from model_check.kernel.actions import {system_names}
{core_imports}


def test_{test}() -> None:
    """{about}"""
{setup}
    actions = [
{actions}
    ]
    run = {call}
    assert run.violation is None
{assertions}
'''


class Redoing(NamedTuple):
    """A run of another implementation, with what a test needs to replay it."""

    violation: Violation | None
    schedule: str
    """The run in the text format that ``raft-ref conform replay`` reads."""
    profile: str
    """The name of the set of allowed deviations from Raft's rules."""


def as_adapter_pytest(runs: Sequence[Redoing], arguments: tuple[str, ...]) -> str:
    """Return the source of a file with a test for each run; ``arguments`` name the adapter."""
    return "\n\n".join([_ADAPTER_HEAD.format(command=list(arguments)), *_adapter_tests(runs)])


def _adapter_tests(runs: Sequence[Redoing]) -> Iterator[str]:
    taken: set[str] = set()
    for run in runs:
        name = _test_name(run.violation)
        number = 1
        while name in taken:
            number += 1
            name = f"{_test_name(run.violation)}_{number}"
        taken.add(name)
        yield _ADAPTER_TEST.format(
            test=name,
            about=_test_docstring(run.violation),
            schedule=run.schedule.rstrip("\n"),
            profile=run.profile,
        )


_ADAPTER_HEAD = '''\
"""Needs raft-ref, installed for this Python or on the PATH, and the adapter, started as below."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

ADAPTER = {command!r}
SCRIPTS = os.path.dirname(sys.executable)
RAFT_REF = shutil.which("raft-ref", path=SCRIPTS) or shutil.which("raft-ref") or "raft-ref"


def redo(schedule: str, profile: str, directory: Path) -> int:
    """The exit code of `raft-ref conform replay`."""
    file = directory / "schedule.txt"
    file.write_text(schedule)
    command = [RAFT_REF, "conform", "replay", file, "--profile", profile, *ADAPTER]
    return subprocess.run(command).returncode
'''

_ADAPTER_TEST = '''\
def test_{test}(tmp_path: Path) -> None:
    """{about}"""
    schedule = r"""
{schedule}
"""
    assert redo(schedule, {profile!r}, tmp_path) == 0
'''


def _test_docstring(violation: Violation | None) -> str:
    """Return the docstring of a generated test, which says what its run violated."""
    if violation is None:
        return "This run violates nothing."
    return f"This run broke {violation.property}:\n\n{_in_docstring(violation.explanation)}\n    "


def _in_docstring(text: str) -> str:
    """Return ``text`` escaped for a docstring. It may be anything that a crashed server printed."""
    plain = " ".join(text.replace("\\", "\\\\").replace('"""', r"\"\"\"").split())
    return _wrapped(printable(plain), 4)


def _test_name(violation: Violation | None) -> str:
    """Return what is violated in snake case: ``vote_once`` for both VOTE-ONCE and VoteOnce."""
    if violation is None:
        return "run"
    words = re.findall("[A-Z]+(?![a-z])|[A-Z][a-z]*", violation.property)
    return "_".join(words).lower() or violation.property


def _setup_code(setup: Setup) -> str:
    """Return an expression for ``setup``, without arguments that have their default."""
    # `has_fallbacks` is left out: it only delays allowing the default deviations from the rules.
    default = Setup(bounds=setup.bounds, has_fallbacks=setup.has_fallbacks)
    given = [
        f"{field.name}={getattr(setup, field.name)!r}"
        for field in fields(Setup)
        if field.name == "bounds" or getattr(setup, field.name) != getattr(default, field.name)
    ]
    return f"Setup({', '.join(given)})"


def _wrapped_code(code: str, indentation: int) -> str:
    """Return ``code`` wrapped, but never within a string literal.

    Spaces in literals are masked as null characters, which a `repr` never contains.
    """
    joined = re.sub(r"(['\"])(?:\\.|.)*?\1", lambda found: found[0].replace(" ", "\0"), code)
    return _wrapped(joined, indentation).replace("\0", " ")


def _wrapped(text: str, indentation: int) -> str:
    margin = " " * indentation
    return fill(
        text,
        100,
        initial_indent=margin,
        subsequent_indent=margin + "    ",
        break_long_words=False,
        break_on_hyphens=False,
    )


def _classes_in(value: object) -> Iterator[type]:
    """Yield the dataclasses that the `repr` of ``value`` names."""
    if custom := as_custom(value):
        yield from _classes_in(custom.like)
    elif isinstance(value, list | tuple):
        for item in value:
            yield from _classes_in(item)
    elif is_dataclass(value):
        yield type(value)
        yield from _classes_in([getattr(value, field.name) for field in fields(value)])
