"""A search that is stopped and resumed finds what an undisturbed one finds."""

import errno
import os
import shutil
from collections.abc import Callable
from dataclasses import replace
from functools import cache
from itertools import count
from pathlib import Path
from stat import S_ISREG
from typing import Any

import pytest

from model_check.kernel.checkpoints import (
    MANIFEST,
    CheckpointError,
    Checkpoints,
    Extent,
    append_log,
    opened,
    read_manifest,
)
from model_check.kernel.engine import search, storage
from model_check.kernel.engine.explorer import explore
from model_check.kernel.engine.search import EngineOptions
from model_check.kernel.explore import UNLIMITED, Beam, Budget, Exploration, Figures
from model_check.kernel.node import Outcome
from model_check.kernel.system import System
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.support.deadline import Deadline
from tests.kernel.test_engine_labelling import Pointers, pointers
from tests.kernel.test_engine_symmetry import (
    NeverFarApart,
    OneIsNeverBehind,
    OneStartsAhead,
    Twins,
    toy,
)
from tests.support.sizes import each_value_once, sized
from tests.support.toys import NeverAllAtTwo, Ping

type AnySystem = System[Any, Any, Any, Any, Any, Any]

TWO = EngineOptions(workers=2)
SMALL = toy(Twins(count=2, limit=3), NeverFarApart())
RAFT = Setup(bounds=Bounds(servers=2, restarts=True))
VOTES = Setup(bounds=Bounds(servers=2, max_log=0, restarts=True))


@pytest.fixture(autouse=True)
def _small_batches(monkeypatch: pytest.MonkeyPatch) -> None:
    """So that there are checkpoints within levels. No test here depends on a real disk."""
    monkeypatch.setattr(search, "BATCH", 2)
    monkeypatch.setattr(search, "ROOM", 1024)
    monkeypatch.setattr(os, "fsync", lambda descriptor: None)


def saving(path: Path, options: EngineOptions = TWO, every: float = 1e9) -> EngineOptions:
    return replace(options, checkpoints=Checkpoints(path, every, (path / MANIFEST).exists()))


def result(found: Exploration[Any, Any]) -> Exploration[Any, Any]:
    notes = [note for note in found.notes if not note.startswith("the checkpoint has")]
    return replace(found, seconds=0, memory_bytes=0, workers=0, notes=notes)


@cache
def undisturbed() -> Exploration[Any, Any]:
    return result(explore(SMALL, UNLIMITED, TWO))


class NeverTwoApart(NeverFarApart):
    def violation(self, node: int, view: int, other: int, other_view: int) -> str | None:
        return "two apart" if abs(view - other_view) >= 2 else None


CASES: dict[str, tuple[AnySystem, EngineOptions]] = {
    "reduced": (RAFT.system(), replace(TWO, eager=True, forget=True)),
    "beam": (RAFT.system(), replace(TWO, beam=Beam(width=1), symmetry=False)),
    "violated": (toy(Twins(count=2, limit=5), NeverFarApart()), TWO),
    "global": (toy(Twins(count=2), NeverAllAtTwo()), TWO),
    "asymmetric": (toy(Twins(count=2), OneIsNeverBehind()), TWO),
    "once": (replace(RAFT, network="once").system(), TWO),
    "fifo": (replace(RAFT, network="fifo", max_in_flight=1).system(), TWO),
    "labelled": (pointers(Pointers(6)), TWO),
}
SMALL_CASES = {
    "reduced": (VOTES.system(), CASES["reduced"][1]),
    "beam": (VOTES.system(), CASES["beam"][1]),
    "fifo": (replace(VOTES, network="fifo", max_in_flight=1).system(), TWO),
    "violated": (toy(Twins(count=2, limit=2), NeverTwoApart()), TWO),
    "global": CASES["global"],
    "asymmetric": CASES["asymmetric"],
}


@pytest.mark.expensive
@pytest.mark.parametrize("name", ["reduced", "beam", "violated", "global", "asymmetric"])
def test_a_search_that_is_killed_while_it_saves_is_resumed(
    name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    if name != "global":  # fewer checkpoints
        monkeypatch.setattr(search, "BATCH", 64)
    every = 1 if name == "global" else sized(9, full=4)  # one case meets every moment of saving
    kill_and_resume(*SMALL_CASES[name], tmp_path, monkeypatch, name != "asymmetric", every)


def kill_and_resume(
    system: AnySystem,
    options: EngineOptions,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    resumes: bool = True,
    every: int = 1,
) -> None:
    live, copies = tmp_path / "live", list[Path]()

    def copy(_descriptor: int) -> None:  # what a kill would leave now
        copies.append(shutil.copytree(live, tmp_path / str(len(copies))))

    expected = explore(system, UNLIMITED, options)
    with monkeypatch.context() as patch:
        patch.setattr(os, "fsync", copy)
        assert result(explore(system, UNLIMITED, saving(live, options, 0))) == result(expected)
    # A checkpoint waits for the disk six times, so this stride meets each of them.
    spread = copies[2 :: 6 * (len(copies) // 36) + 1][::every]
    for path in [*spread, copies[-7], copies[-1]]:
        for log in path.glob("*.bin"):
            log.write_bytes(log.read_bytes() + b"torn write")
        found = explore(system, UNLIMITED, saving(path, options))
        assert result(found) == result(expected)
        if read_manifest(path).position is not None and resumes:
            assert found.kernels.probes < expected.kernels.probes


@pytest.mark.expensive
def test_a_search_may_be_stopped_anywhere_again_and_again(tmp_path: Path) -> None:
    deadlines = (Deadline(ticks, clock=count().__next__) for ticks in count(1, sized(41, full=13)))
    parts = (explore(SMALL, Budget(deadline=each), saving(tmp_path)) for each in deadlines)
    found = next(part for part in parts if part.stopped_by is None)
    assert result(found) == undisturbed()


@pytest.fixture
def saved(tmp_path: Path) -> Path:
    found = explore(SMALL, Budget(max_states=8), saving(tmp_path))
    assert found.notes[-1].startswith("the checkpoint has")
    return tmp_path


@pytest.mark.expensive
@pytest.mark.parametrize("workers", [1, 3])
def test_workers_and_storage_may_change(saved: Path, workers: int) -> None:
    found = explore(SMALL, Budget(spill=saved), saving(saved, EngineOptions(workers=workers)))
    assert result(found) == undisturbed()


class Silent(Twins):
    def step(self, node: int, state: int, event: str | Ping) -> Outcome[int, str, Ping]:
        outcome = super().step(node, state, event)
        return replace(outcome, messages=()) if state == 1 else outcome


class NeverApart(NeverFarApart):
    def violation(self, node: int, view: int, other: int, other_view: int) -> str | None:
        return "apart" if view != other_view else None


@pytest.mark.expensive
@pytest.mark.parametrize(
    "changed",
    [
        toy(Silent(count=2, limit=3), NeverFarApart()),
        toy(Twins(count=2, limit=1), NeverFarApart()),
        toy(Twins(count=2, limit=3), NeverApart()),
        toy(OneStartsAhead(count=2, limit=3), NeverFarApart()),
        RAFT.system(),
    ],
)
def test_another_system_is_refused_and_the_checkpoint_kept(saved: Path, changed: AnySystem) -> None:
    before = read_manifest(saved)
    with pytest.raises(CheckpointError, match="gives another result"):
        explore(changed, UNLIMITED, saving(saved))
    assert read_manifest(saved) == before


@pytest.mark.expensive
@pytest.mark.parametrize("name", [MANIFEST, "journal.bin", "states-0.bin"])
@pytest.mark.parametrize(
    "damage",
    [lambda data: data[:-1], lambda data: data.replace(b"pth", b"p").replace(b"\0", b"\xff", 4)],
)
@each_value_once
def test_damage_is_noticed(saved: Path, name: str, damage: Callable[[bytes], bytes]) -> None:
    (saved / name).write_bytes(damage((saved / name).read_bytes()))
    with pytest.raises(CheckpointError, match=f"{name} is damaged"):
        explore(SMALL, UNLIMITED, saving(saved))


@pytest.mark.expensive
def test_a_directory_serves_one_search_at_a_time(saved: Path) -> None:
    def start_another(_: Figures) -> None:
        explore(SMALL, UNLIMITED, saving(saved))

    with pytest.raises(CheckpointError, match="another search is using"):
        explore(SMALL, UNLIMITED, saving(saved), on_progress=start_another)


@pytest.mark.expensive
def test_a_full_disk_leaves_the_checkpoint_before(saved: Path) -> None:
    def fail(_descriptor: int) -> None:
        raise OSError(errno.ENOSPC, "full")

    options = saving(saved, every=0)
    with pytest.MonkeyPatch.context() as patch, pytest.raises(CheckpointError, match="full"):
        explore(SMALL, UNLIMITED, options, on_progress=lambda _: patch.setattr(os, "fsync", fail))
    assert result(explore(SMALL, UNLIMITED, options)) == undisturbed()


def test_a_checkpoint_is_on_the_disk_before_it_replaces_the_one_before(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """So a power failure leaves one of the two."""
    log, position = tmp_path / "log.bin", {"level": 1}
    synced: list[tuple[tuple[int, int], object]] = []

    def identity(file: int | Path) -> tuple[int, int]:
        status = os.stat(file)
        return status.st_ino, status.st_size if S_ISREG(status.st_mode) else 0

    def sync(descriptor: int) -> None:
        synced.append((identity(descriptor), read_manifest(tmp_path).position))

    with opened(Checkpoints(tmp_path), {}) as directory:
        monkeypatch.setattr(os, "fsync", sync)
        directory.commit(position, {log.name: append_log(log, Extent(), [b"some", b"rows"])})
    before = [(identity(each), None) for each in (log, tmp_path / MANIFEST, tmp_path)]
    assert synced == [*before, (identity(tmp_path), position)]


def test_spilling_stops_before_the_disk_is_full_and_leaves_no_files(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(storage, "SPARE_DISK", 1 << 62)
    found = explore(SMALL, Budget(spill=tmp_path))
    assert (found.verdict, found.stopped_by) == ("inconclusive", f"the free space in {tmp_path}")
    assert not list(tmp_path.iterdir())


@pytest.mark.expensive
def test_a_search_whose_only_renaming_is_the_identity_is_resumed(tmp_path: Path) -> None:
    system = Setup(bounds=Bounds(servers=1, values=1, restarts=True)).system()
    assert len([*system.node.renamings()]) == 1
    assert explore(system, Budget(max_states=3), saving(tmp_path)).verdict == "inconclusive"
    assert read_manifest(tmp_path).position is not None
    found = explore(system, UNLIMITED, saving(tmp_path))
    assert result(found) == result(explore(system, UNLIMITED, TWO))
