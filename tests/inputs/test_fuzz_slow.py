"""No damaged file and no odd reply gives an internal error, or takes long.

The seeds are new in each run; FUZZ_SEED repeats one, and FUZZ_SEEDS says how many there are.
"""

import os
import random
import signal
import sys
from contextlib import contextmanager

import pytest

from tests.support.damaged_files import KINDS, command, require_an_answer, require_text
from tests.support.paths import PEERS, SUPPORT
from tests.support.sizes import sized

pytestmark = pytest.mark.slow("files")


FIRST = int(os.environ.get("FUZZ_SEED") or random.randrange(10**9))  # noqa: S311
COUNT = int(os.environ.get("FUZZ_SEEDS") or sized(300, full=1000))
ODD = (sys.executable, SUPPORT / "odd_replies.py")
TOY = (sys.executable, PEERS / "toy/adapter.py")
CORE = (sys.executable, "-m", "raft_ref.entry.core_adapter")


class Endless(BaseException):
    """No reader catches it."""


@contextmanager
def ending(case):
    """A loop over a number of the input would take hours, so this limit is no measure of speed."""

    def stop(*_):
        raise Endless

    before = signal.signal(signal.SIGPROF, stop)
    signal.setitimer(signal.ITIMER_PROF, 10)
    try:
        yield
    except (Exception, Endless) as error:
        raise AssertionError(f"{case}: {error!r}"[:500]) from error
    finally:
        signal.setitimer(signal.ITIMER_PROF, 0)
        signal.signal(signal.SIGPROF, before)


@pytest.mark.parametrize("kind", KINDS)
def test_damaged_files(kind, tmp_path):
    for seed in range(FIRST, FIRST + COUNT):
        with ending(f"FUZZ_SEED={seed}"):
            require_an_answer(kind, seed, tmp_path)


RUN = """option snapshots=true
option reads=index
timeout 1
settle
request 1 a x2
settle 1 2
compact 1
read 1
heartbeat 1
settle
crash 2
timeout 3
settle
"""
FIELDS = """current_term voted_for commit_index snapshot_index snapshot_term last_applied term index
last_log_index prev_log_index leader_commit match_index last_included_index round to"""


def test_the_run_is_played_if_no_number_is_changed(tmp_path):
    (tmp_path / "run").write_text(RUN)
    assert command("schedule", tmp_path / "run", "--", *ODD, "none=0@0", *CORE)[0] == 0


@pytest.mark.parametrize("name", FIELDS.split())
def test_huge_numbers_in_replies(name, tmp_path):
    (tmp_path / "run").write_text(RUN)
    chance = random.Random(f"{name} {FIRST}")  # noqa: S311
    for first in (0, 4, *chance.sample(range(5, 40), 2 + COUNT // 200)):
        how = f"{name}={chance.choice((2**32 - 1, 10**15))}@{first}"
        with ending(how):
            page = ("--html", tmp_path / "page.html")
            code, printed = command("schedule", tmp_path / "run", *page, "--", *ODD, how, *CORE)
            assert code in (0, 1, 3, 4)
            require_text(printed)


@pytest.mark.parametrize("how", ["text", "dies", "nested"])
@pytest.mark.parametrize(
    "words",
    [
        "schedule run --option bug=crashes --html page",
        "schedule run --option bug=crashes --show mermaid",
        "schedule run --option bug=crashes --show pytest",
        "adapter test",
        "conform play --option bug=crashes --walks 20",
        "conform explore --engine reference --servers 2 --max-log 0 --max-states 200",
        "conform liveness --budget 5",
        "conform --stop-at-first --option bug=crashes --github --junit junit --html page",
    ],
)
def test_an_adapters_text_stays_text(words, how, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    conflict = "timeout 2\ndeliver RequestVote 2 -> 3\ndeliver RequestVoteReply 3 -> 2\nrequest 2 b"
    (tmp_path / "run").write_text(
        f"timeout 1\nsettle\nrequest 1 a\n{conflict}\ndeliver AppendEntries 2 -> 1 entries>0"
    )
    code, printed = command(*words.split(), "--", *ODD, how, *TOY)
    assert code != 2, printed
    ours = "::error title=raft-ref "
    require_text(printed.replace(f"\n{ours}", "\n"))
    for name in {"page", "junit"} & {*words.split()}:
        written = (tmp_path / name).read_text("utf-8")
        assert [each for each in ("<script>1", "\x1b", "\0") if each in written] == []
