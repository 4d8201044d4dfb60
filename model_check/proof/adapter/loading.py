"""Runs a user's adapter until it calls `serve`, and reads what it declares.

The adapter's modules are rewritten as they are imported (`model_check.proof.symbolic.importing`),
so this changes the process for good.
"""

import builtins
import os
import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from importlib.util import find_spec
from types import FrameType, ModuleType
from typing import Any

from model_check.proof.symbolic import hooks
from model_check.proof.symbolic.execution import RUN, Place
from model_check.proof.symbolic.importing import rewrite_imports, rewritten_code

COVERED_EVENTS = (
    *("election_timeout", "heartbeat_timeout", "propose", "restart", "compact", "apply_turn"),
    *("contact_lost", "quorum_check", "transfer", "transfer_timeout", "request_timeout"),
)
"""The methods of an adapter that are steps of the proof, besides ``deliver``."""
_DRAWS = ("Random.random", "Random.getrandbits", "urandom", "getrandom")
"""The functions in C on which all random numbers of the library rest."""
_UNCOVERED = {
    "read": "reads",
    "lease_expired": "reads",
    "change": "membership changes",
    "members": "membership changes",
    "disk": "asynchronous disks",
    "key_value": "the key-value store",
}
"""By a report or a feature that an adapter declares, the name of what the proof leaves out."""


class NotAnAdapterServer(Exception):
    """The command does not serve plain, synchronous `AdapterServer`s."""


class _Served(BaseException):
    """Ends the adapter's script where it would begin to answer requests."""


@dataclass(frozen=True, slots=True)
class ServedAdapter:
    """The arguments of an adapter's call of `serve`."""

    name: str
    start: Callable[..., Any]
    settings: Any
    library: Mapping[str, Any]
    """The globals of `raft_ref.adapter`, or of the user's copy of it."""
    draws: tuple[Place, ...] = ()
    """The lines that have drawn a random number before that call. It would pass for a constant."""


@dataclass(frozen=True, slots=True)
class Subject:
    """An adapter, for one size of cluster."""

    adapter: ServedAdapter
    nodes: tuple[int, ...]
    options: Mapping[int, Mapping[str, str]]
    """By server, the options that it is started with."""
    events: tuple[str, ...]
    """Those of `COVERED_EVENTS` that it has."""
    init: Mapping[str, Any]
    """The request that starts its servers."""
    declared: Mapping[str, Any]
    """Its reply to that."""
    uncovered: tuple[str, ...]

    @property
    def has_snapshots(self) -> bool:
        """Whether a log may discard entries."""
        return "compact" in self.events or "snapshots" in self.declared.get("features", ())

    @property
    def own_events(self) -> list[tuple[str, bool]]:
        """Its custom events that are steps of the proof: the name of each, and whether it is like
        an election timeout."""
        covered = filter(_is_timer, self.declared.get("events", ()))
        return [(each["name"], "like" in each) for each in covered]

    def start(self, node: int) -> Any:
        """A new server, in the symbolic run."""
        nodes = hooks.sequence(list(self.nodes))
        return RUN.models.called(self.adapter.start, node, nodes, dict(self.options[node]))


def _is_timer(event: Mapping[str, Any]) -> bool:
    """Whether a custom event has no argument, and stands at most for an election timeout."""
    is_plain = event.keys() <= {"name", "description", "like", "roles", "weight"}
    return is_plain and event.get("like", "election_timeout") == "election_timeout"


def served_adapter(arguments: Sequence[str]) -> ServedAdapter:
    """Run ``python ARGUMENTS`` in this process, up to its call of `serve`.

    Raises:
        NotAnAdapterServer: if it ends without one.
    """
    rewrite_imports()
    served: list[ServedAdapter] = []

    def intercept(names: dict[str, Any]) -> None:
        def serve(name: str, start: Callable[..., Any], settings: Any = ()) -> None:
            served.append(ServedAdapter(name, start, settings, names))
            raise _Served

        if {"_AdapterHost", "AdapterServer", "serve"} <= names.keys():
            RUN.own_files.add(names["__file__"])
            names["serve"] = serve

    def note_draw(_: FrameType, event: str, called: Any) -> None:
        if event == "c_call" and called.__qualname__ in _DRAWS:
            place = RUN.place()
            draws.extend([place] if place and "-packages" not in place[0] else [])

    draws: list[Place] = []
    hooks.LOADED.append(intercept)
    own_input = sys.stdin
    try:
        with open(os.devnull, encoding="utf-8") as sys.stdin:
            sys.setprofile(note_draw)
            _run_main(arguments)
    except _Served, SystemExit:
        pass
    finally:
        sys.setprofile(None)
        sys.stdin = own_input
    if not served:
        raise NotAnAdapterServer("it has ended without calling `raft_ref.adapter.serve`")
    return replace(served[0], draws=tuple(draws))


def _run_main(arguments: Sequence[str]) -> None:
    main = ModuleType("__main__")
    if arguments[0] == "-m":
        spec = find_spec(arguments[1])
        if spec and spec.submodule_search_locations is not None:
            spec = find_spec(f"{arguments[1]}.__main__")
        if spec is None or spec.origin is None:
            raise NotAnAdapterServer(f"there is no module {arguments[1]}")
        main.__spec__, main.__package__ = spec, spec.parent
        file, rest = spec.origin, arguments[2:]
    else:
        file, rest = os.path.abspath(arguments[0]), arguments[1:]
        sys.path.insert(0, os.path.dirname(file))
    main.__file__ = file
    vars(main)["__builtins__"] = builtins  # beside a user's `spec`, this module has a copy
    sys.argv[:] = [file, *rest]
    sys.modules["__main__"] = main
    exec(rewritten_code(file), vars(main))  # noqa: S102 - the command that the user has named


def fixed_servers(adapter: ServedAdapter) -> int | None:
    """The only size of cluster that an adapter's class allows."""
    size = getattr(adapter.start, "fixed_servers", None)
    return size if type(size) is int else None


def subject_of(adapter: ServedAdapter, size: int, options: Mapping[str, str]) -> Subject:
    """Start the servers in plain Python, as ``conform`` does, to learn what they declare.

    Raises:
        NotAnAdapterServer: if they run on an event loop or on threads.
    """
    nodes = list(range(1, size + 1))
    host = adapter.library["_AdapterHost"](adapter.name, adapter.start, adapter.settings)
    init = {"protocol_version": 1, "nodes": nodes, "options": dict(options)}
    declared = host._init(init)
    server = host._servers[1]
    if any(each.__module__.startswith("raft_ref.aio") for each in type(server).__mro__):
        raise NotAnAdapterServer("its servers run on asyncio or on threads")
    own = {
        node: {**options, **{it["option"]: it["values"][node - 1] for it in host._in_force}}
        for node in nodes
    }
    basic = {*adapter.library["_BASIC_EVENTS"]} - {*declared["unsupported"]}
    events = tuple(each for each in COVERED_EVENTS if each in (*basic, *declared["reports"]))
    further = host._events - {*COVERED_EVENTS, *_UNCOVERED, "persist"}
    uncovered = [
        *(_UNCOVERED.get(each) for each in (*declared["reports"], *declared.get("features", ()))),
        *(f"the event {each}" for each in sorted(further) if each in declared["reports"]),
        "disk errors" if adapter.library["_failing_disk"](server) else None,
        None if all(map(_is_timer, server.custom_events())) else "custom events",
        "documented promises" if "promises" in declared else None,
    ]
    RUN.shared.clear()
    RUN.share([sys.modules, adapter.start])
    names = tuple(dict.fromkeys(filter(None, uncovered)))
    return Subject(adapter, tuple(nodes), own, events, init, declared, names)
