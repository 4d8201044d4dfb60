"""The tables of the compiled explorer keep the invariants that `layout` states."""

from dataclasses import replace
from typing import Any

import numpy as np
import pytest

from model_check.kernel.engine import explorer, growing, layout, search, symmetry
from model_check.kernel.engine.base_columns import BaseColumns
from model_check.kernel.engine.compiled import UNKNOWN, Int64s
from model_check.kernel.engine.component_steps import component_of
from model_check.kernel.engine.derived import derive
from model_check.kernel.engine.search import EngineOptions
from model_check.kernel.engine.steps import Steps
from model_check.kernel.engine.symmetry import RenamingGroup
from model_check.kernel.engine.tables import Tables, distinct_misses
from model_check.kernel.engine.values import Values
from model_check.kernel.engine.workers import AnyTables, ThreadWorkers, WorkerSetup
from model_check.kernel.explore import UNLIMITED, Budget, Figures
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.setup import NETWORK_NAMES, NetworkName
from tests.kernel.test_engine_checkpoints import AnySystem
from tests.support.engines import all_states
from tests.support.toys import Counters, counters

type AnyColumns = BaseColumns[Any, Any, Any, Any, Any, Any]

ONE = EngineOptions(workers=1)
ELECTION = Setup(bounds=Bounds(servers=2, max_log=0, restarts=True))


def tables_after(system: AnySystem, options: EngineOptions = ONE) -> AnyTables:
    """The tables at the end of a complete search."""
    used: list[AnyTables] = []

    def start(
        setup: WorkerSetup, tables: AnyTables, budget: Budget, found: Figures
    ) -> ThreadWorkers:
        used.append(tables)
        return ThreadWorkers(setup, tables, budget, found)

    assert explorer.explore(system, UNLIMITED, options, start_workers=start).verdict == "holds"
    (tables,) = used
    return tables


def test_a_row_determines_its_state() -> None:
    system = counters(Counters())
    tables = Tables(system, RenamingGroup(system.node.count))
    for state in all_states(system):
        assert tables.state_of(tables.row(state)) == state


# --- misses --------------------------------------------------------------------------------------


@pytest.mark.expensive
@pytest.mark.parametrize("group", ["small", "large"])
@pytest.mark.parametrize("network", NETWORK_NAMES)
def test_an_entry_that_was_filled_in_is_never_missed_again(
    network: NetworkName, group: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Otherwise, the search would never end."""
    filled: set[tuple[object, ...]] = set()
    fill, fill_base = Tables.derive, BaseColumns.fill

    def note(*miss: object) -> None:
        assert miss not in filled
        filled.add(miss)

    def fill_once(tables: AnyTables, misses: Int64s) -> None:
        for miss in distinct_misses(misses).tolist():
            note("kernel", *miss)
        fill(tables, misses)

    def fill_base_once(base: AnyColumns, kind: int, high: int, low: int) -> None:
        note("base", kind, high, low)
        fill_base(base, kind, high, low)

    monkeypatch.setattr(Tables, "derive", fill_once)
    monkeypatch.setattr(BaseColumns, "fill", fill_base_once)
    # Compiling ahead of time runs a search in another process, where nothing would end it.
    monkeypatch.setattr(search, "prepare_if_worthwhile", lambda *_: None)
    if group == "large":
        monkeypatch.setattr(symmetry, "LARGEST_SMALL_GROUP", 1)
    system = replace(ELECTION, network=network).system()
    tables_after(system, replace(ONE, symmetry=True, forget=network != "fifo"))
    assert {miss[0] for miss in filled} == {"kernel", "base"}


@pytest.mark.expensive
@pytest.mark.parametrize("network", NETWORK_NAMES)
def test_a_derivation_that_misses_leaves_no_entries_behind(network: NetworkName) -> None:
    tables = tables_after(replace(ELECTION, network=network).system())
    known = tables.kernel_tables()
    lists = np.concatenate((known.internal[:, :2], known.received[:, 1:3])).tolist()
    listed = [first + at for first, size in lists if first != UNKNOWN for at in range(size >> 32)]
    assert sorted(listed) == list(range(tables.rows_used()["entries"]))
    assert UNKNOWN not in known.entries[listed, 0]


# --- reductions ----------------------------------------------------------------------------------


def test_dead_messages_are_sought_only_on_links_that_have_messages() -> None:
    tables = tables_after(counters(Counters(count=3, limit=1)), replace(ONE, forget=True))
    known = tables.kernel_tables()
    keys = known.dropped[known.dropped[:, 0] != UNKNOWN, 0].tolist()
    assert keys
    assert all(inbox != 0 for inbox, _ in (divmod(key, 1 << 32) for key in keys))


@pytest.mark.expensive
def test_only_the_renamings_that_yield_the_least_image_of_a_component_are_tried() -> None:
    known = tables_after(Setup(bounds=Bounds(max_log=0)).system()).kernel_tables()
    components = np.flatnonzero(known.least_images[:, 0] != UNKNOWN)
    assert len(components)
    for component in components:
        least, first, count = known.least_images[component].tolist()
        yielding = np.flatnonzero(known.symmetry.images[component] == least)
        assert known.least_renamings[first : first + count].tolist() == yielding.tolist()


# --- room ----------------------------------------------------------------------------------------

ROOM = {
    "local": (layout.COMPONENTS, 1),
    "entries": (layout.ENTRIES, 1),
    "remaining_targets": (layout.REMAINING, 1),
    "least_renamings": (layout.LEAST_RENAMINGS, 1),
    "received": (layout.RECEIVED, 2),
    "components": (layout.COMPONENTS, 2),
    "pruned": (layout.PRUNED, 2),
}
"""By table: its counter, and the slots that it needs for a row. Hash tables stay half empty."""


@pytest.mark.parametrize("name", ROOM)
def test_nothing_is_derived_unless_every_table_has_room(name: str) -> None:
    system, group, slack = counters(Counters()), RenamingGroup(2), 5
    values = Values(system, group)
    base, tables = BaseColumns(values, Steps(values)), growing.empty_tables(2, group)
    local, outbox = values.local(1, 0), values.outbox(())
    base.analyse_outbox(outbox)
    component = component_of(base.tables(), tables, local, outbox)
    requests = np.array([[layout.MISS_INTERNAL, component, 0]], np.int64)
    tables.counts[:] = range(3, 3 + len(tables.counts))

    def processed(size: int) -> int:
        shorter = tables._replace(**{name: getattr(tables, name)[:size]})
        misses, deferred = np.empty((2 * slack, 3), np.int64), np.empty_like(requests)
        keeps = system.network.keeps_delivered
        return derive(base.tables(), shorter, requests, 0, slack, keeps, misses, deferred)[0]

    counter, slots = ROOM[name]
    needed = slots * (int(tables.counts[counter]) + slack)
    assert (processed(needed - 1), processed(needed)) == (0, 1)


@pytest.mark.parametrize("room", [1, growing.SMALLEST - 3, growing.SMALLEST - 2, 10_000])
def test_tables_grow_to_the_room_that_is_requested(room: int) -> None:
    tables = growing.empty_tables(2, RenamingGroup(2))
    tables.counts[:] = 3
    grown = growing.with_room(tables, room)
    for name, (_, slots) in ROOM.items():
        size = len(getattr(grown, name))
        assert size >= slots * (3 + room)
        assert slots == 1 or size.bit_count() == 1
