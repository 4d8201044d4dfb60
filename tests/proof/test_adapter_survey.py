"""The prover lists its obstacles before any search, also those around the call of `serve`."""

import multiprocessing
from pathlib import Path

import pytest

from model_check.conform.proving.launch import launch_of
from model_check.conform.proving.pool import WorkerPool
from model_check.stepped.protocol.cluster import Adapter
from model_check.support.deadline import Deadline
from raft_ref import adapter
from tests.support.adapter_proofs import loaded, source_of
from tests.support.sizes import sampled
from tests.support.tinyraft import changed_tinyraft

pytestmark = pytest.mark.expensive

GUARD = 300
"""Seconds after which a worker surely hangs."""
BATCH = "BATCH = 16\n"
TIMEOUT = "def on_timeout(n):\n"
PUSH = "def on_push(n, m):\n"
SERVE = '    serve("tinyraft", Tiny)'
START = "    def __init__(self, node, nodes, options):\n"
REFUSED = {
    "a cache": {
        BATCH: f"from functools import cache\n{BATCH}least = cache(lambda a, b: min(a, b))\n",
        "min(m.commit, upto))": "least(m.commit, upto))",
    },
    "a time that is read at import": {BATCH: "import time\nBATCH = 1 + int(time.time()) % 2\n"},
    "an id of a process": {BATCH: "import os\nBATCH = 1 + os.getpid() % 2\n"},
    "the order of a set that is used": {
        BATCH: "BATCH = 16 - ([each for each in {*map(str, range(99))}][0] == '7')\n"
    },
    "not the same in every process (tinyraft.BATCH)": {
        BATCH: "BATCH = int(next(map(next, map(iter, map(set, ['12345'])))))\n"
    },
    "a file that is looked for": {BATCH: "import os\nBATCH = 16 - os.path.exists('fast')\n"},
    "depends on the servers that were made before": {
        "class Tiny": "import logging\nclass Tiny",
        START: f"{START}        logging.getLogger('raft').setLevel(10 * node)\n",
    },
    "a change of `sys.stderr`": {BATCH: f"import io, sys\n{BATCH}sys.stderr = io.StringIO()\n"},
    "a change of `logging.Handler.handle`": {
        BATCH: f"import logging\n{BATCH}logging.Handler.handle = print\n"
    },
    "not the same in every process (tinyraft.LIMIT)": {
        BATCH: f"{BATCH}LIMIT = 0\n",
        TIMEOUT: f"{TIMEOUT}    assert not LIMIT or n.term < LIMIT\n",
        SERVE: f"    R.LIMIT = 5_000\n    try:\n    {SERVE}\n    finally:\n        R.LIMIT = 0",
    },
    "a change of `_AdapterHost._cause`": {
        SERVE: "    from raft_ref.adapter import _AdapterHost as Host\n    cause = Host._cause\n"
        f"    Host._cause = lambda *given: cause(*given)\n{SERVE}"
    },
    "the thread": {
        SERVE: "    import threading, time\n"
        f"    threading.Thread(target=time.sleep, args=[999], daemon=True).start()\n{SERVE}"
    },
    "a change of a global": {
        BATCH: f"{BATCH}MADE = []\n",
        START: f"{START}        self.is_first = not R.MADE and not R.MADE.append(node)\n",
    },
    "a call of `_signal.getsignal`": {BATCH: f"import signal\n{BATCH}signal.getsignal(2)\n"},
    "a random number that is drawn": {
        BATCH: "import random\nBATCH = random.randint(1, 16); random.seed(1)\n"
    },
    "a change of `heapq.heappop`": {BATCH: f"import heapq\n{BATCH}heapq.heappop = min\n"},
    "the first import of `colorsys`": {TIMEOUT: f"{TIMEOUT}    import colorsys\n"},
    "a read of `os.environ`": {
        BATCH: f"import os\n{BATCH}",
        TIMEOUT: f"{TIMEOUT}    assert 'SLOW' not in os.environ\n",
    },
    "while it is shown": {
        START: "    def sample_election_timeouts(self):\n        self.armed = True\n"
        f"        return []\n\n{START}"
    },
    "a call of `pprint.pformat`": {
        "repr(self.n)": "pprint.pformat(1)",
        "class Tiny": "import pprint\nclass Tiny",
    },
    "no plain JSON": {"term=m.term, **f)": "term=m.term, **f) | {'more': {1}}"},
    "whose payload or kind is no string": {
        "term=m.term, **f)": "term=m.term, **f) | {'payload': [m.term]}"
    },
    "a `restart` that keeps": {"R.reboot(self.n)": "R.replace(self.n, mode=R.Mode.FOLLOWER)"},
    "names its sender": {"term=m.term, **f)": "term=m.term, **f) | {'from': m.src}"},
    "commits nothing in runs without heartbeats": {
        "self.run(R.Submit(command))": "[]",
        "def heartbeat_timeout(self):": "def unused(self):",
    },
}


def early_result(command, scratch):
    """The result of a worker that ends in its survey; else None."""
    launch, _ = launch_of(Adapter(command=command, servers=3, step_timeout=GUARD), scratch)
    with WorkerPool(launch, [3], {}, count=1, step_timeout=GUARD, scratch=scratch) as pool:
        return pool.early_result(3, Deadline(GUARD))


@pytest.mark.parametrize("what", sampled(REFUSED, 4))
def test_an_obstacle_is_found_before_the_proof(what, tmp_path):
    proof = early_result(changed_tinyraft(tmp_path, REFUSED[what]), tmp_path).proof
    assert proof.is_refused
    assert {what in each.what for each in proof.refusals} == {True}


def test_all_obstacles_are_listed_even_in_a_row(tmp_path):
    lines = ["os.getppid()", "SEEN.append(1)", "os.getuid()", "SEEN.clear()", "os.fspath(str(m))"]
    changes = {
        BATCH: f"import os\n{BATCH}SEEN = []\n",
        TIMEOUT: TIMEOUT + "".join(f"    {line}\n" for line in lines[:3]),
        PUSH: PUSH + "".join(f"    {line}\n" for line in lines[3:]),
    }
    refusals = early_result(changed_tinyraft(tmp_path, changes), tmp_path).proof.refusals
    assert {source_of(each.line).strip() for each in refusals} == {*lines}


def test_harmless_reads_at_import_are_only_named(tmp_path):
    lines = (
        "import os, pathlib, sys",
        "HERE = pathlib.Path(__file__).resolve().parent",
        "(HERE / 'logs').mkdir(exist_ok=True)",
        "NAMES = len({'a', 'b'}), [*{1, 2}], [*sorted({'a', 'b'})]",
        "import argparse, logging, time",
        "argparse.ArgumentParser().parse_args()",
        "logging.Formatter.converter = time.gmtime",
        "IS_MAC = sys.platform == 'darwin'",
    )
    changed_tinyraft(tmp_path, {BATCH: "\n".join((*lines, BATCH))})
    with multiprocessing.get_context("spawn").Pool(1) as pool:
        refusals, inputs = pool.apply(loaded, (str(tmp_path / "adapter.py"),))
    assert refusals == []
    assert {each.partition(" that ")[0] for each in inputs} == {
        "the environment variables",
        "the file",
        "the fact about the machine",
    }


def test_a_copy_of_the_host_is_refused_if_it_is_changed(tmp_path):
    command = changed_tinyraft(tmp_path, {"from raft_ref.adapter import": "from copied import"})
    source = Path(adapter.__file__).read_text("utf-8")
    reply = 'return {"messages": _from(node, messages)}'
    (tmp_path / "copied.py").write_text(source.replace(reply, f"server.state(); {reply}"), "utf-8")
    (refusal,) = early_result(command, tmp_path).proof.refusals
    assert "a change of `_AdapterHost`" in refusal.what
