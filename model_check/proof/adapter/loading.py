"""Runs a user's adapter until it calls `serve`, and reads what it declares.

The adapter's modules are rewritten as they are imported (`model_check.proof.symbolic.importing`),
so this changes the process for good.
"""

import builtins
import os
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from importlib.util import find_spec
from types import ModuleType
from typing import Any

from model_check.proof.adapter.constants import constants_of, differing
from model_check.proof.adapter.host_calls import (
    call_between_steps,
    refusals_of_first_servers,
    refusals_of_settings,
)
from model_check.proof.adapter.import_reads import ImportReads
from model_check.proof.adapter.serving import (
    library_parts,
    parts_of,
    refusals_of_host,
    refusals_of_library,
)
from model_check.proof.symbolic import hooks
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.importing import rewrite_imports, rewritten_code
from model_check.proof.symbolic.paths import Refused
from raft_ref.support.text import listed

COVERED_EVENTS = (
    *("election_timeout", "heartbeat_timeout", "propose", "restart", "compact", "apply_turn"),
    *("contact_lost", "quorum_check", "transfer", "transfer_timeout", "request_timeout"),
)
"""The methods of an adapter that are steps of the proof, besides ``deliver``."""
MOST_NAMES = 3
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
    refusals: tuple[Refused, ...] = ()
    """Those of what the script has done before that call."""
    inputs: tuple[str, ...] = ()
    """Words for the inputs that it has read, such as environment variables."""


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
    refusals: tuple[Refused, ...]
    """Those of the script, and of what the request ``init`` runs."""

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

    @property
    def unshown(self) -> tuple[str, ...]:
        """Words for what it does not show of the Raft."""
        applying = "that a server applies only committed entries (the adapter has no `applied`)"
        return (
            *[applying] * ("applied" not in self.declared["reports"]),
            *["the data in snapshots"] * self.has_snapshots,
            *self.declared.get("left_out", ()),
        )

    @property
    def inputs(self) -> tuple[str, ...]:
        """Words for the values that a user may change, and that the proof takes as they are."""
        settings = self.declared.get("settings", ())
        values = (f"{it['option']}={','.join(dict.fromkeys(it['values']))}" for it in settings)
        return *values, *self.adapter.inputs

    def call_between_steps(self, server: Any) -> None:
        """Make the host's calls that may follow any step, in the symbolic run."""
        call_between_steps(
            self.adapter.library,
            server,
            has_timer="election_timer" in self.declared["reports"],
            has_disk="disk errors" in self.uncovered,
        )


def _is_timer(event: Mapping[str, Any]) -> bool:
    """Whether a custom event has no argument, and stands at most for an election timeout."""
    is_plain = event.keys() <= {"name", "description", "like", "roles", "weight"}
    return is_plain and event.get("like", "election_timeout") == "election_timeout"


def served_adapter(
    arguments: Sequence[str], constants: Sequence[Mapping[str, str]] = ()
) -> ServedAdapter:
    """Run ``python ARGUMENTS`` in this process, up to its call of `serve`. ``constants`` has the
    `constants_of` some plain processes of that command, which this one must have too.

    Raises:
        NotAnAdapterServer: if it ends without one.
    """
    rewrite_imports()
    served: list[ServedAdapter] = []

    def intercept(names: dict[str, Any]) -> None:
        def serve(name: str, start: Callable[..., Any], settings: Any = ()) -> None:
            reads.is_on = False
            refusals = (*refusals_of_host(names, loaded), *refusals_of_library(library))
            served.append(ServedAdapter(name, start, settings, {**names}, refusals))
            raise _Served

        if {"_AdapterHost", "AdapterServer", "serve"} <= names.keys():
            RUN.own_files.add(names["__file__"])
            names["serve"] = serve
            loaded = parts_of(names)

    reads = ImportReads()
    hooks.LOADED.append(intercept)
    own_input = sys.stdin
    try:
        with open(os.devnull, encoding="utf-8") as sys.stdin, reads.watching():
            library = library_parts()
            _run_main(arguments)
    except _Served, SystemExit:
        pass
    finally:
        sys.stdin = own_input
    if not served:
        raise NotAnAdapterServer("it has ended without calling `raft_ref.adapter.serve`")
    adapter = served[0]
    refusals = *adapter.refusals, *_refusals_of_constants(adapter, reads, constants)
    return replace(adapter, refusals=refusals, inputs=reads.inputs())


def _refusals_of_constants(
    adapter: ServedAdapter, reads: ImportReads, others: Sequence[Mapping[str, str]]
) -> Iterator[Refused]:
    """The script has left its ``with`` and ``finally`` blocks by now, whereas a real process serves
    within them. So the comparison with the ``others`` also shows what those have undone."""
    if harmful := reads.harmful():
        remedy = (
            "Use a fixed value or an option, and sort a set. Read a clock or a random number in "
            "the server's constructor."
        )
        yield from (Refused(what, remedy, place) for place, what in harmful.items())
        return
    own = constants_of(adapter.start, adapter.settings) if others else {}
    names = {name for other in others for name in differing(own, other)} - reads.start_times()
    if names:
        yield Refused(
            f"a value that is not the same in every process ({listed(sorted(names), MOST_NAMES)})",
            "Compute it without the order of a set, a clock or the process's surroundings, and do "
            "not change it around the call of `serve`.",
            None,
        )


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
    """Start the servers in the symbolic run, and then as ``conform`` does, to learn what they
    declare.

    Raises:
        NotAnAdapterServer: if they run on an event loop or on threads.
    """
    nodes = list(range(1, size + 1))
    RUN.shared.clear()
    RUN.share([sys.modules, adapter.start, adapter.settings])
    refusals = [*adapter.refusals, *refusals_of_settings(adapter.settings, nodes, options)]
    given = adapter.settings
    settings = given([*nodes], dict(options)) if callable(given) else given
    in_force = adapter.library["settings_in_force"](settings, options, size)
    own = {
        node: {**options, **{it["option"]: it["values"][node - 1] for it in in_force}}
        for node in nodes
    }
    refusals += refusals_of_first_servers(adapter.library, adapter.start, own)
    host = adapter.library["_AdapterHost"](adapter.name, adapter.start, adapter.settings)
    init = {"protocol_version": 1, "nodes": nodes, "options": dict(options)}
    declared = host._init(init)
    server = host._servers[1]
    if any(each.__module__.startswith("raft_ref.aio") for each in type(server).__mro__):
        raise NotAnAdapterServer("its servers run on asyncio or on threads")
    basic = {*adapter.library["_BASIC_EVENTS"]} - {*declared["unsupported"]}
    events = tuple(each for each in COVERED_EVENTS if each in (*basic, *declared["reports"]))
    further = host._events - {*COVERED_EVENTS, *_UNCOVERED, "persist"}
    timers = {"heartbeat_timeout", "request_timeout"}
    has_heartbeats = size == 1 or not timers.isdisjoint(events) or server.custom_events()
    uncovered = [
        *(_UNCOVERED.get(each) for each in (*declared["reports"], *declared.get("features", ()))),
        *(f"the event {each}" for each in sorted(further) if each in declared["reports"]),
        "disk errors" if adapter.library["_failing_disk"](server) else None,
        None if all(map(_is_timer, server.custom_events())) else "custom events",
        None if has_heartbeats else "heartbeats",
        "documented promises" if "promises" in declared else None,
    ]
    RUN.share([sys.modules])
    names = tuple(dict.fromkeys(filter(None, uncovered)))
    return Subject(adapter, tuple(nodes), own, events, init, declared, names, tuple(refusals))
