"""Loads the user's adapter for a Raft that is a Linux program, and checks its settings.

The adapter is a subclass of `Program`, whose class attributes name, for example, the faults to
inject. `description` turns them into the JSON that the *world* expects: the Go program that
simulates the cluster. `client` calls these functions.
"""

import os
import sys
from collections.abc import Mapping, Sequence
from difflib import get_close_matches
from errno import errorcode
from inspect import iscoroutinefunction
from typing import Any

from raft_ref.program import Program
from raft_ref.program.values import AdapterMistake, plain, require

FAULTS = (
    "restarts",
    "power_losses",
    "resets",
    "long_pauses",
    "snapshots",
    "clock_jumps",
    "large_commands",
    "dead_connections",
    "directory_order",
    "small_buffers",
    "short_reads",
)
DISK_FAULTS = (
    "write_errors",
    "sync_errors",
    "read_errors",
    "reordered_writes",
    "reordered_completions",
    "torn_records",
    "bad_records",
)
"""Both lists have the order of their bits in the Go package ``protocol``."""
_MOST_SERVERS = 15


def load_program(path: str) -> type[Program]:
    """Run the adapter's file as a module, and return the last subclass that it defines."""
    module = sys.modules["adapter"] = type(sys)("adapter")
    module.__file__ = path = os.path.abspath(path)
    sys.path[0] = os.path.dirname(path)
    with open(path, "rb") as file:
        exec(compile(file.read(), path, "exec"), vars(module))  # noqa: S102 - the user's adapter
    classes = (it for it in vars(module).values() if isinstance(it, type))
    programs = [it for it in classes if issubclass(it, Program) and it.__module__ == "adapter"]
    require(programs, "it defines no subclass of raft_ref.program.Program: add one")
    return programs[-1]


def defines(program: type[Program], method: str) -> bool:
    """Return whether the adapter has its own form of a method."""
    return getattr(program, method) is not getattr(Program, method)


def configured(program: type[Program], setup: Mapping[str, Any]) -> Program:
    """Return an instance with the parts of a ``protocol.Setup`` that all servers share."""
    adapter = program()
    adapter.members = setup["Members"]
    adapter.hosts = {int(number): host for number, host in setup["Addresses"].items()}
    adapter.options = setup["Options"] or {}
    return adapter


def description(program: type[Program], usual_size: int) -> dict[str, object]:
    """Return the ``protocol.Description`` of a cluster that by default has ``usual_size`` members.

    Raises:
        AdapterMistake: if a setting is wrong.
    """
    # An attribute that is nearly one of `Program`'s, with a similarity of 0.87, is taken for a
    # typo. No adapter defines `limit`, and many have a LIMIT of their own.
    known = {*vars(Program), *Program.__annotations__} - {"limit"}
    for name in (it for it in dir(program) if it not in known and it[0] != "_"):
        for close in get_close_matches(name.lower(), known, 1, 0.87):
            raise AdapterMistake(f"it has {name}: rename that, or write {close}")
    for method in "command", "write":
        require(defines(program, method), f"{program.__name__} has no method {method}: add it")
    for name in (it for it in vars(Program) if iscoroutinefunction(getattr(program, it, None))):
        raise AdapterMistake(f"{name} is async: make it a plain method, which may call asyncio.run")
    timeout = plain(getattr(program, "election_timeout", None))
    require(
        isinstance(timeout, int | float) and 0.001 <= timeout <= 60,
        f"election_timeout is {timeout!r}: give your Raft's longest one in seconds, up to 60",
    )
    size = plain(program.servers) or usual_size
    spares = plain(program.spares)
    require(
        type(size) is type(spares) is int and 0 < size <= size + spares <= _MOST_SERVERS,
        f"servers is {size!r}, and spares {spares!r}: give at most {_MOST_SERVERS} in all",
    )
    drift = plain(program.clock_drift)
    require(
        isinstance(drift, int | float) and 0 <= drift <= 0.5,
        f"clock_drift is {drift!r}: give a share from 0 to 0.5, such as 0.05",
    )
    without = _bits("without", program.without, FAULTS)
    disk_faults = _bits("disk_faults", program.disk_faults, DISK_FAULTS)
    crashes = {"restarts", "power_losses"}
    needs = {"reordered_writes": crashes, "torn_records": crashes, "bad_records": {"restarts"}}
    for fault in program.disk_faults:
        for missing in sorted(needs.get(fault, set()).intersection(program.without)):
            raise AdapterMistake(f"{fault} needs {missing}: remove one of them")
    return {
        "ElectionTimeout": round(timeout * 1e9),
        "Members": [*range(1, size + 1)],
        "Spares": [*range(size + 1, size + spares + 1)],
        "Addresses": {number: f"10.0.0.{number}" for number in range(1, size + spares + 1)},
        "Without": without,
        "DiskFaults": disk_faults,
        "ClockDrift": drift,
        "AtLeastOnce": bool(program.at_least_once),
        "DoubtsStates": not program.exact_states,
        "ForceRestarts": bool(program.force_restarts),
        "IgnoreMessages": bool(program.ignore_messages),
        "IsProgram": True,
        "HasSetUp": defines(program, "set_up_cluster"),
    }


def harmless_calls(program: type[Program]) -> dict[str, int]:
    """Return that setting. The supervisor checks its names.

    Raises:
        AdapterMistake: if it has another form.
    """
    given: object = program.harmless_calls
    calls = dict(given) if isinstance(given, Mapping) else {}
    is_valid = (isinstance(it, str) and calls[it] in (0, *errorcode) for it in calls)
    require(
        calls and all(is_valid),
        f"harmless_calls is {given!r}: give each call with its error, or with 0 to let it succeed, "
        'as in {"inotify_init1": errno.ENOSYS}',
    )
    return {call: int(error) for call, error in calls.items()}


def _bits(setting: str, given: Sequence[str], names: Sequence[str]) -> int:
    require(
        isinstance(given, list | tuple | set | frozenset) and all(it in names for it in given),
        f"{setting} is {given!r}: give a list with some of {', '.join(names)}",
    )
    return sum(1 << names.index(name) for name in {*given})
