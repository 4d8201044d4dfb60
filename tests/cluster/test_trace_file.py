"""The trace file of a server stays consistent with its persistent state."""

import json
import os
import re
from collections.abc import Iterator
from itertools import takewhile
from pathlib import Path

import jsonschema
import pytest

from model_check.cluster.checks import conforms
from model_check.cluster.simulated import as_trace
from model_check.trace.files import read_trace
from raft_ref import Config, PersistentState
from raft_ref.cluster.io.trace_file import TraceFile
from raft_ref.cluster.server.coalescing import ServerStep
from raft_ref.cluster.server.replication import MAX_SIZE, WINDOW
from raft_ref.cluster.server.storage import StorageError, change_between
from raft_ref.cluster.simulation import SimulationScale, simulate
from spec import formats

NOTHING = PersistentState()
CONFIG = Config(id=1, servers=frozenset({1, 2, 3}))
SCHEMA = formats.schema("trace")


@pytest.fixture
def path(tmp_path: Path) -> Path:
    return tmp_path / "trace.ndjson"


@pytest.fixture(scope="module")
def steps() -> tuple[ServerStep, ...]:
    """The steps of a server up to its first restart."""
    recorded = simulate(0).recordings[0].steps
    found: list[ServerStep] = []
    for each in recorded:
        if isinstance(each, PersistentState):
            break
        found.append(each)
    assert len(found) > 50
    return tuple(found)


def opened(path: Path, persistent: PersistentState = NOTHING, note: bytes = b"") -> TraceFile:
    return TraceFile(path, CONFIG, persistent, note)


@pytest.mark.expensive
def test_every_line_matches_the_schema(path: Path, steps: tuple[ServerStep, ...]) -> None:
    trace = opened(path)
    trace.write(steps)
    note = trace.note(())
    trace.close()
    opened(path, steps[-1].after.persistent, note).close()
    validator = jsonschema.Draft202012Validator(SCHEMA)
    lines = [json.loads(line) for line in path.read_text().splitlines()]
    for line in {re.sub(r"[1-9]\d*", "1", str(each)): each for each in lines}.values():
        validator.validate(line)  # one of those that differ only in positive numbers
    events = {line.get("event") for line in lines}
    assert events >= {"start", "restart", "receive", "send", "propose", "apply"}


def crash_lengths(whole: bytes, before: int) -> Iterator[int]:
    """Possible lengths of the file after a crash during the last write."""
    return iter(range(before, len(whole) + 1, 7))


@pytest.mark.expensive
def test_a_truncated_trace_is_repaired_from_the_note(
    path: Path, steps: tuple[ServerStep, ...]
) -> None:
    place = next(
        n for n, each in enumerate(steps) if each.before.persistent != each.after.persistent
    )
    trace = opened(path)
    trace.write(steps[:place])
    before = path.stat().st_size
    batch = steps[place : place + 1]
    assert change_between(batch[0].before.persistent, batch[0].after.persistent)
    note = trace.note(batch)
    trace.write(batch)
    trace.close()
    whole = path.read_bytes()
    for length in crash_lengths(whole, before):
        path.write_bytes(whole[:length])
        opened(path, batch[0].after.persistent, note).close()
        assert path.read_bytes().startswith(whole)
        assert conforms(lambda: as_trace({1: path.read_bytes()})).answer == "holds"


def test_without_the_note_the_same_trace_violates_the_rules(
    path: Path, steps: tuple[ServerStep, ...]
) -> None:
    opened(path).close()
    note = opened(path).note(())
    opened(path, steps[-1].after.persistent, note).close()
    assert conforms(lambda: as_trace({1: path.read_bytes()})).answer == "violated"


def test_an_incomplete_last_line_is_removed(path: Path) -> None:
    opened(path).close()
    with path.open("ab") as file:
        file.write(b'{"event": "propo' + b"x" * 70_000)
    opened(path).close()
    assert [json.loads(line).get("event") for line in path.read_text().splitlines()] == [
        None,
        "start",
        "restart",
    ]


def test_a_trace_that_cannot_be_repaired_is_renamed(
    path: Path, steps: tuple[ServerStep, ...]
) -> None:
    trace = opened(path)
    trace.write(steps)
    note = trace.note(steps)
    trace.close()
    os.truncate(path, 300)
    opened(path, steps[-1].after.persistent, note).close()
    assert path.with_name("trace.ndjson.incomplete").exists()
    assert [json.loads(line).get("event") for line in path.read_text().splitlines()] == [
        None,
        "start",
    ]


def test_a_new_trace_begins_after_a_run_without_one(
    path: Path, steps: tuple[ServerStep, ...]
) -> None:
    opened(path).close()
    opened(path, steps[-1].after.persistent, note=b"").close()
    assert path.with_name("trace.ndjson.incomplete").exists()
    judgement = conforms(lambda: as_trace({1: path.read_bytes()}))
    assert (judgement.answer, judgement.milestones) == ("holds", ())


def test_an_unusable_path_is_a_one_line_error(tmp_path: Path) -> None:
    with pytest.raises(StorageError, match="cannot write the trace"):
        opened(tmp_path / "nowhere" / "trace.ndjson")


@pytest.mark.expensive
def test_a_trace_from_before_the_upgrade_is_judged_with_those_of_servers_that_join(
    tmp_path: Path,
) -> None:
    sending = {"max_size_per_append": MAX_SIZE, "conflict_hints": True, "pipelining": WINDOW}
    outcome = simulate(0, SimulationScale(operator=True, seconds=1))
    paths = [tmp_path / f"{each.config.id}.ndjson" for each in outcome.recordings]
    for path, recording in zip(paths, outcome.recordings, strict=True):
        own = recording.config.id
        early = Config(id=own, servers=CONFIG.servers | {own}, **sending)
        config = early if own in CONFIG.servers else recording.config
        trace = TraceFile(path, config, NOTHING, b"", (1, 2, 3))
        for each in recording.steps:
            if isinstance(each, PersistentState):
                note = trace.note(())
                trace.close()
                trace = TraceFile(path, config, each, note, (1, 2, 3))
            else:
                trace.note([each])
                trace.write([each])
        trace.close()
    assert len(paths) > 3
    assert conforms(lambda: read_trace(paths, "raft-ref")).answer == "holds"


def test_a_trace_ends_at_its_limit_for_good(path: Path, steps: tuple[ServerStep, ...]) -> None:
    trace = TraceFile(path, CONFIG, NOTHING, b"", most_bytes=2000)
    for step in steps:
        note = trace.note([step])
        trace.write([step])
    trace.close()
    content = path.read_bytes()
    assert 2000 < len(content) < 4000
    again = TraceFile(path, CONFIG, steps[-1].after.persistent, note, most_bytes=2000)
    again.write(steps)
    again.close()
    assert [each.read_bytes() for each in path.parent.iterdir()] == [content]


@pytest.mark.expensive
def test_traces_that_have_ended_at_different_times_conform(tmp_path: Path) -> None:
    paths = []
    for place, recording in enumerate(simulate(0).recordings):
        paths.append(tmp_path / f"server-{place}.ndjson")
        steps = takewhile(lambda each: isinstance(each, ServerStep), recording.steps)
        trace = TraceFile(
            paths[-1], recording.config, NOTHING, b"", recording.founders, 2000 << place
        )
        for step in steps:
            trace.write([step])
        trace.close()
    whole = read_trace(paths, "raft-ref")
    assert len(whole.torn) == len(paths)
    assert "max_trace_bytes" in str(whole.reading.files)
    assert conforms(lambda: read_trace(paths, "raft-ref")).answer == "holds"
