"""Random small bounds and networks for Raft. They shrink towards Figure 2 with few states."""

from collections.abc import Mapping
from dataclasses import fields, replace
from typing import Any

from hypothesis import strategies as st

from model_check.raft.bounds import OF_THE_CORE, Bounds
from model_check.raft.check import Setup
from model_check.raft.mutants import Mutant

EXTENSIONS: tuple[Mapping[str, Any], ...] = (
    {"noop": True},
    {"max_entries": 2},
    {"conflict_hints": True},
    {"window": 1},
    {"window": 2},
    {"pre_vote": True},
    {"sticky": True},
    {"check_quorum": True},
    {"transfer": True},
    {"snapshots": True},
    {"reads": "index"},
    {"reads": "lease"},
    {"membership": "single"},
    {"membership": "joint"},
    {"membership": "both"},
    {"disk": "async"},
)


@st.composite
def cores(draw: st.DrawFn, most: int) -> dict[str, Any]:
    """The bounds that configure a core with at most this many extensions."""
    chosen = draw(st.lists(st.sampled_from(EXTENSIONS), max_size=most))
    core = {name: value for each in chosen for name, value in each.items()}
    if "membership" in core:
        core["effective"] = draw(st.sampled_from(["append", "apply"]))
        core["auto_leave"] = core["membership"] != "single" and draw(st.booleans())
    return core


def core_of(mutant: Mutant) -> dict[str, Any]:
    """The bounds that configure the core in which a mutant has an effect."""
    return {name: getattr(mutant.bounds, name) for name in OF_THE_CORE}


@st.composite
def small_bounds(draw: st.DrawFn, core: Mapping[str, Any]) -> Bounds:
    """Bounds for this core, without limits. Most have a few thousand states at most."""
    fewest = 2 if core.get("disk") == "async" else 1
    servers = max(fewest, draw(st.sampled_from([2, 2, 2, 2, 3, 3, 1])))
    sizes = [(1, 0), (1, 1), (1, 1)] if servers == 3 else [(1, 1), (2, 0), (1, 2), (2, 1), (2, 2)]
    max_term, max_log = draw(st.sampled_from(sizes))
    bounds = Bounds(
        servers=servers,
        max_term=max_term,
        max_log=max_log,
        values=draw(st.sampled_from([1, 1, 2])),
        restarts=draw(st.booleans()),
        heartbeats=draw(st.booleans()),
        redirects=draw(st.sampled_from([False, False, False, True])),
        only_timeout=draw(st.sampled_from([(), (), (1,)])),
        **core,
    )
    if bounds.membership != "none":
        voters = draw(st.integers(fewest, servers))
        bounds = replace(bounds, voters=voters, learners=draw(st.booleans()))
    if bounds.reads != "none":
        bounds = replace(bounds, max_rounds=draw(st.integers(1, 2)))
    if bounds.disk == "async":
        bounds = replace(bounds, max_writes=draw(st.integers(1, 2)))
    return bounds


@st.composite
def on_any_network(draw: st.DrawFn, bounds: Bounds) -> Setup:
    network = draw(st.sampled_from(["replayable", "replayable", "once", "fifo"]))
    if network != "fifo":
        return Setup(bounds=bounds, network="once" if network == "once" else "replayable")
    capacity, loss = draw(st.integers(1, 2)), draw(st.booleans())
    return Setup(bounds=bounds, network="fifo", max_in_flight=capacity, loss=loss)


def without_defaults(value: object) -> str:
    """Python for a value. Bounds and setups name only the fields that are not at their default."""
    if not isinstance(value, Bounds | Setup):
        return repr(value)
    given = (each.name for each in fields(value) if getattr(value, each.name) != each.default)
    arguments = ", ".join(f"{name}={without_defaults(getattr(value, name))}" for name in given)
    return f"{type(value).__name__}({arguments})"
