"""Each limit is met exactly, and each damage of a checkpoint is named."""

import json
import os
import signal
import threading
from dataclasses import replace
from types import SimpleNamespace

import pytest

from model_check.kernel import checkpoints, explore
from model_check.kernel.actions import Occur
from model_check.kernel.checkpoints import (
    CheckpointError,
    Checkpoints,
    Extent,
    UntrustedCheckpoint,
    append_log,
    opened,
    read_log,
    read_manifest,
)
from model_check.kernel.counterexample import replay, replayed
from model_check.kernel.explore import Beam, Budget, Exploration
from model_check.kernel.graphs.graph import explore_graph
from model_check.kernel.means import Means, explore_system
from model_check.kernel.network import Fifo, Once
from model_check.kernel.state_graph import state_graph
from model_check.kernel.symbolic import search
from model_check.kernel.system import System
from model_check.support import deadline, machine
from model_check.support.deadline import Deadline, OutOfTime, enforced, interrupts_deferred
from tests.support.toys import Counters, NeverBothAtTwo, counters

# --- checkpoints ---------------------------------------------------------------------------------


@pytest.mark.parametrize("chunk_size", [1, 2, 5, 6])
def test_a_log_is_read_up_to_its_valid_end(chunk_size, tmp_path):
    path = tmp_path / "log"
    first = append_log(path, Extent(), [b"ab", b"c"])
    append_log(path, first, [b"never committed"])
    whole = append_log(path, first, [b"de"])
    assert b"".join(read_log(path, first, chunk_size)) == b"abc"
    assert b"".join(read_log(path, whole, chunk_size)) == b"abcde"


@pytest.mark.parametrize(
    ("left", "words"),
    [(None, "is missing"), (b"ab", "fewer than 3"), (b"abd", "checksum is wrong")],
)
def test_a_damaged_log_is_not_trusted(left, words, tmp_path):
    valid = append_log(tmp_path / "whole", Extent(), [b"abc"])
    if left is not None:
        (tmp_path / "log").write_bytes(left)
    with pytest.raises(UntrustedCheckpoint, match=words):
        list(read_log(tmp_path / "log", valid))


@pytest.mark.parametrize(
    ("damaged", "error", "words"),
    [
        (lambda text: text[:5], UntrustedCheckpoint, "does not describe"),
        (lambda text: text[:-5], UntrustedCheckpoint, "does not describe"),
        (lambda text: text.replace('"format": 1', '"format": 0'), UntrustedCheckpoint, "format 0"),
        (lambda text: text.replace("600", "601"), UntrustedCheckpoint, "checksum is wrong"),
        (lambda text: text.replace("checksum", "sum"), CheckpointError, "another file"),
        (lambda _: json.dumps(["format", "checksum"]), CheckpointError, "another file"),
        (lambda _: "notes", CheckpointError, "another file"),
    ],
)
def test_only_a_damaged_manifest_may_be_replaced(damaged, error, words, tmp_path):
    with opened(Checkpoints(tmp_path), {}):
        path = tmp_path / checkpoints.MANIFEST
    path.write_text(damaged(path.read_text()))
    with pytest.raises(CheckpointError, match=words) as raised:
        read_manifest(tmp_path)
    assert raised.type is error


OLD = {"size": 1, "the digest of a": "x"}


@pytest.mark.parametrize(
    ("now", "error", "named"),
    [
        (OLD, None, ""),
        ({"size": 1}, None, ""),
        (OLD | {"size": 2}, CheckpointError, "size was 1, and is now 2"),
        (OLD | {"more": 2}, CheckpointError, "more was null, and is now 2"),
        ({"size": 2, "the digest of a": "y"}, CheckpointError, "size was 1, and is now 2"),
        ({"more": 2, "the digest of a": "y"}, UntrustedCheckpoint, 'a was "x", and is now "y"'),
    ],
)
def test_other_settings_are_refused_and_other_code_is_not_trusted(now, error, named, tmp_path):
    with opened(Checkpoints(tmp_path / "a/b"), OLD) as directory:
        directory.commit({"depth": 3}, {})
    try:
        with opened(Checkpoints(tmp_path / "a/b", resume=True), now) as directory:
            assert (directory.manifest.position, error) == ({"depth": 3}, None)
    except CheckpointError as raised:
        refusal = raised
    else:
        return
    assert (type(refusal), str(refusal).endswith(named), ";" in str(refusal)) == (
        error,
        True,
        False,
    )


def test_a_manifest_is_durable_before_it_counts(tmp_path, monkeypatch):
    synced = []

    def fsync(descriptor):
        is_file = os.path.isfile(descriptor)
        synced.append((is_file and os.fstat(descriptor).st_size > 0, sorted(os.listdir(tmp_path))))

    monkeypatch.setattr(os, "fsync", fsync)
    (tmp_path / "checkpoint.json.new").write_text("x" * 1000)
    with opened(Checkpoints(tmp_path), {}) as directory:
        assert read_manifest(tmp_path) == directory.manifest
    draft = ["checkpoint.json.new"]
    assert synced == [(True, draft), (False, draft), (False, ["checkpoint.json"])]
    with pytest.raises(OSError, match="Bad file descriptor"):
        os.fstat(directory.descriptor)


# --- time ----------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("spare", "extra", "last"), [(0, None, 11), (3, None, 8), (3, 0, 11), (0, 2, 13)]
)
def test_a_deadline_passes_at_its_very_second(spare, extra, last):
    clock = [last]
    limit = Deadline(10, started=2, clock=lambda: clock[0])
    with limit.phase("a") if extra is None else limit.finishing(extra):
        limit.check(spare)
        assert limit.left == max(0, 12 - last)
        clock[0] += 1
        with pytest.raises(OutOfTime, match=f"10 seconds{', while a' * (extra is None)}$"):
            limit.check(spare)


def test_the_signal_of_a_deadline_is_repeated_until_the_work_ends(monkeypatch):
    timers, clock, before = [], [0], signal.getsignal(signal.SIGALRM)
    monkeypatch.setattr(signal, "setitimer", lambda _, seconds: timers.append(seconds))
    with enforced(Deadline()), enforced(None):
        assert timers == []
    with enforced(Deadline(10, clock=lambda: clock[0])):
        signal.raise_signal(signal.SIGALRM)
        clock[0] = 10
        with pytest.raises(OutOfTime):
            signal.raise_signal(signal.SIGALRM)
    assert timers == [10 + deadline.GRACE, deadline.REPEAT, deadline.RECHECK, deadline.REPEAT, 0]
    assert signal.getsignal(signal.SIGALRM) == before


def test_work_that_has_noticed_the_deadline_gets_time_to_collect_its_results(monkeypatch):
    monkeypatch.setattr(signal, "setitimer", lambda *_: None)
    with enforced(limit := Deadline(0)):
        limit.interrupted(OutOfTime("the budget"))
        signal.raise_signal(signal.SIGALRM)
        with pytest.raises(OutOfTime):
            signal.raise_signal(signal.SIGALRM)


def test_the_results_of_work_that_had_to_be_finished_get_time_too(monkeypatch):
    def is_interrupted():
        try:
            signal.raise_signal(signal.SIGALRM)
        except OutOfTime:
            return True
        return False

    monkeypatch.setattr(signal, "setitimer", lambda *_: None)
    with enforced(limit := Deadline(0)):
        limit.interrupted(OutOfTime("the budget"))
        assert not is_interrupted()
        with limit.finishing():
            assert [is_interrupted(), is_interrupted()] == [False, False]
        assert [is_interrupted(), is_interrupted()] == [False, True]


def test_a_finding_is_handed_on_even_if_nothing_has_noticed_the_deadline(monkeypatch):
    monkeypatch.setattr(signal, "setitimer", lambda *_: None)
    with enforced(limit := Deadline(0)):
        with limit.finishing():
            pass
        signal.raise_signal(signal.SIGALRM)
        with pytest.raises(OutOfTime):
            signal.raise_signal(signal.SIGALRM)


def test_another_thread_leaves_the_signals_alone():
    seen = []

    def work():
        with enforced(Deadline(10)), interrupts_deferred():
            seen.append(signal.getsignal(signal.SIGINT))

    (thread := threading.Thread(target=work)).start()
    thread.join()
    assert seen == [signal.getsignal(signal.SIGINT)]


# --- space ---------------------------------------------------------------------------------------


@pytest.mark.parametrize(("limits", "free"), [((), 900), (("max", "300"), 300), (("1000",), 900)])
def test_the_memory_of_a_container_counts(limits, free, tmp_path, monkeypatch):
    paths = [tmp_path / name for name in "abc"]
    for path, text in zip(paths, limits, strict=False):
        path.write_text(f"{text}\n")
    monkeypatch.setattr(machine, "_LIMITS", paths)
    monkeypatch.setattr(machine, "memory_used", lambda: 100)
    monkeypatch.setattr(machine.psutil, "virtual_memory", lambda: SimpleNamespace(available=900))
    assert (machine.memory_limit(None), machine.memory_limit(7)) == ((free + 100) * 3 // 4, 7)
    assert machine.describe_memory_limit(3 << 29) == "the budget of 1.5 GiB of memory"


@pytest.mark.parametrize(
    ("states", "edges", "stopped_by"),
    [(5, 4, None), (4, 4, "the limit of 4 states"), (5, 3, "the limit of 3 edges")],
)
def test_a_graph_may_have_exactly_its_limits(states, edges, stopped_by):
    chain = explore_graph(0, lambda n: [(n, n + 1)] * (n < 4), Budget(max_states=states), edges)
    assert (chain.stopped_by, chain.path_to(4)) == (stopped_by, [0, 1, 2, 3])
    assert explore_graph(0, lambda _: (), Budget(deadline=Deadline(0))).stopped_by is not None


def test_the_least_of_each_argument_is_accepted():
    assert (Beam(width=1, seed=0).width, Fifo(1).capacity) == (1, 1)
    assert len(state_graph(counters(Counters(1, 0)), max_states=1)) == 1


# --- progress ------------------------------------------------------------------------------------


def test_the_reference_engine_reports_and_looks_at_the_clock_at_its_intervals(monkeypatch):
    monkeypatch.setattr(explore, "PROGRESS_INTERVAL", 5)
    monkeypatch.setattr(explore, "DEADLINE_INTERVAL", 7)
    system, reports = counters(Counters()), []
    found = explore.explore(system, on_progress=lambda now: reports.append(replace(now)))
    assert [each.transitions for each in reports] == [*range(5, found.transitions + 1, 5)]
    assert all(0 < each.frontier <= each.states and 0 < each.seconds < 60 for each in reports)
    assert explore.explore(system, Budget(deadline=Deadline(0))).transitions == 7


@pytest.mark.parametrize("network", [Once(), Fifo(2)], ids=["once", "fifo"])
def test_the_symbolic_engine_reports_the_figures_of_the_reference(network, monkeypatch):
    monkeypatch.setattr(search, "PROGRESS_INTERVAL", 1)
    parts, reports = counters(Counters(3)), []
    system = System(parts.node, network, parts.monitor)
    found = search.explore(system, on_progress=lambda now: reports.append(replace(now)))
    expected = explore.explore(system)
    assert (found.states, found.transitions) == (expected.states, expected.transitions)
    assert (found.reached, found.frontier, found.control_states) == (expected.reached, 0, 3**3)
    assert found.control_states < found.orbits < found.states
    assert [each.states for each in reports] == sorted(each.states for each in reports)
    assert max(each.frontier for each in reports) > 0 < reports[-1].seconds < 60


@pytest.mark.parametrize("is_late", [False, True])
def test_a_run_that_may_be_longer_than_needed_is_shortened_while_there_is_time(is_late):
    system = counters(Counters(3), NeverBothAtTwo())
    actions = [Occur(node, "tick") for node in (3, 1, 1, 2, 2)]
    violation = replay(system, actions).violation
    found = Exploration(violation=violation, actions=actions, is_shortest=False)
    run = replayed(system, found, Deadline(0 if is_late else None))
    assert [each.action for each in run.moments] == found.actions == actions[1 - is_late :]
    assert (found.depth, run.last) == (4 + is_late, (2, 2, int(is_late)))
    assert ("was stopped by" in found.notes[0]) == is_late


@pytest.mark.parametrize(
    ("network", "means", "chosen"),
    [
        (None, {}, "--eager"),
        (Once(), {}, "--engine symbolic"),
        (Once(), {"symmetry": False}, "--engine symbolic"),
        (Once(), {"beam": Beam()}, "--eager"),
        (
            Fifo(),
            {"beam": Beam()},
            "nothing: the symbolic engine does not go with the other options",
        ),
        (Once(), {"engine": "reference"}, "--eager"),
        (Once(), {"engine": "symbolic"}, None),
    ],
)
def test_the_reductions_suit_the_network_and_the_other_means(network, means, chosen):
    parts = counters(Counters())
    system = System(parts.node, network or parts.network, parts.monitor)
    found = explore_system(system, Budget(), Means(reduce=True, **means))
    assert found.notes[:1] == [f"--reduce chose {chosen}"] * bool(chosen)
    assert found.is_reduced == (chosen == "--eager") or "beam" in means


@pytest.mark.parametrize("workers", [1, 2])
def test_the_compiled_engine_reports_its_figures_after_each_batch(workers):
    reports, system = [], counters(Counters(3))
    means = Means(workers=workers)
    found = explore_system(system, Budget(), means, lambda now: reports.append(replace(now)))
    figures = [(each.depth, each.states, each.transitions) for each in reports]
    assert figures == sorted(figures)
    assert {each.depth for each in reports} == {*range(found.depth + 1)}
    assert all(0 <= each.frontier <= each.orbits and 0 < each.seconds < 60 for each in reports)
    assert (found.frontier, found.workers, found.notes) == (0, workers, [])
    assert found.states - 1 <= found.kernels.probes <= found.transitions
    assert 0 < found.state_bytes < found.memory_bytes
    with pytest.raises(ValueError, match="workers must be at least 1"):
        explore_system(system, Budget(), Means(workers=0))
