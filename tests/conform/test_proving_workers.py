"""The prover runs as the adapter does, and no fault of its process is lost or hangs the command."""

import json
import sys
from pathlib import Path

import psutil
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from model_check.building.errors import TargetError
from model_check.conform.proving.launch import launch_of, program_arguments
from model_check.conform.proving.pool import WorkerPool
from model_check.stepped.protocol.cluster import Adapter
from model_check.support.deadline import Deadline
from tests.support.tinyraft import write_tinyraft

FLAGS = [["-u"], ["-OO"], ["-Bs"], ["-X", "dev"], ["-Xutf8"], ["-W", "error"], ["-BWignore"]]
WORDS = st.sampled_from(["-m", "-c", "-X", "x.py", "--", ""])
GUARD = 120
"""Seconds after which a worker surely hangs."""


@settings(derandomize=True)
@given(
    st.lists(st.sampled_from(FLAGS)),
    st.sampled_from([["adapter.py"], ["-m", "raft.main"]]),
    st.lists(WORDS),
)
def test_the_flags_of_python_are_dropped_and_those_of_the_program_kept(flags, program, rest):
    words = [word for flag in flags for word in flag]
    assert program_arguments([*words, *program, *rest]) == [*program, *rest]


def test_a_program_in_the_command_line_is_refused():
    with pytest.raises(TargetError, match="into a file"):
        program_arguments(["-uc", "pass"])


@pytest.fixture
def pool(tmp_path):
    """Returns the pool for tinyraft, whose adapter runs some ``code`` only under the prover."""

    def pool_with(code, *, prefix="exec", step_timeout=GUARD):
        (folder := tmp_path / "my raft").mkdir()
        write_tinyraft(folder)
        hook = f"import os, sys, time\nif 'model_check' in sys.modules:\n    {code}\n"
        (folder / "adapter.py").write_text(hook + (folder / "adapter.py").read_text())
        command = (
            "sh",
            "-c",
            f'cd "$0" && {prefix} "$1" -B adapter.py x',
            str(folder),
            sys.executable,
        )
        launch, _ = launch_of(Adapter(command=command, servers=3, step_timeout=GUARD), tmp_path)
        return WorkerPool(launch, [3], {}, count=1, step_timeout=step_timeout, scratch=tmp_path)

    return pool_with


def failure_of(pool):
    with pool:
        return pool.result(3, Deadline(GUARD)).failure


@pytest.mark.expensive
def test_a_worker_has_the_surroundings_of_the_adapter_and_prints_nothing(pool, tmp_path, capfd):
    facts = "[os.getcwd(), sys.argv[1:], *map(os.getenv, ['SIZE', 'PYTHONHASHSEED'])]"
    noise = "print('noise'); print('noise', file=sys.stderr)"
    code = f"import json, spec, tinyraft; {noise}; raise OSError(json.dumps([{facts}, spec.MINE]))"
    (tmp_path / "spec.py").write_text("MINE = 1")
    failure = failure_of(pool(code, prefix=f"SIZE=2 PYTHONHASHSEED=7 PYTHONPATH={tmp_path} exec"))
    seen = json.loads(failure.reason.partition("OSError: ")[2])
    assert seen == [[str(tmp_path / "my raft"), ["x"], "2", "0"], 1]
    assert [(Path(line.file).name, line.number) for line in failure.stack] == [("adapter.py", 3)]
    assert capfd.readouterr() == ("", "")
    assert not [*tmp_path.rglob("__pycache__")]


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("code", "reason"),
    [("os._exit(0)", "exited with code 0"), ("os.kill(os.getpid(), 9)", "signal 9")],
)
def test_a_worker_that_ends_without_a_result_has_failed(pool, code, reason):
    assert reason in failure_of(pool(code)).reason


@pytest.mark.expensive
def test_an_endless_loop_is_stopped_and_located(pool):
    failure = failure_of(pool("while True: pass", step_timeout=0.05))
    assert "has not returned" in failure.reason
    assert failure.stack[-1].number == 3


@pytest.mark.expensive
def test_an_interrupt_ends_the_workers(pool):
    earlier = {*psutil.Process().children()}

    class Interrupting(Deadline):
        def check(self, spare=0.0):
            if {*psutil.Process().children()} - earlier:
                raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt), pool("while True: pass") as workers:
        workers.result(3, Interrupting())
    assert {*psutil.Process().children()} <= earlier


@pytest.mark.expensive
def test_a_proof_that_does_not_end_in_time_has_failed(pool, monkeypatch):
    monkeypatch.setattr("model_check.conform.proving.pool.HUNG_SECONDS", 0)
    with pool("time.sleep(1_000)") as workers:
        assert workers.early_result(3, Deadline()).failure.is_overdue
        assert "has not ended" in workers.result(3, Deadline()).failure.reason


@pytest.mark.expensive
def test_a_python_that_is_too_old_for_the_prover_is_named(pool, tmp_path):
    (tmp_path / "sitecustomize.py").write_text("import sys\nsys.version_info = (3, 13, 0)")
    with pool("pass", prefix=f"PYTHONPATH={tmp_path} exec") as workers:
        assert "Use Python 3.14" in workers.result(3, Deadline(GUARD)).unprovable
