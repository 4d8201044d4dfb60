"""A known bug is shown by its stored run, and hides no new bug. All builds are edits of the toy."""

from contextlib import closing
from dataclasses import replace

import pytest

from model_check.building.known_bugs import KnownBug
from model_check.plan.adapter.subject import adapter_subject
from model_check.plan.answer.notes import plan_notes
from model_check.plan.execution import run_plan
from model_check.plan.known import BugsOfRelease
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.simulator.guided.continuing import ContinuingChecker
from model_check.simulator.run import Run
from model_check.simulator.stabilize import stabilize
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.core import COMMAND
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import Deadline
from raft_ref import ElectionTimeout, Restart
from spec.monitor.run import RunMonitor
from tests.plan.test_base import CRASHES, FORGETS, subject_of
from tests.support.conversations import conversations
from tests.support.plans import search_named
from tests.support.targets import BARE_COMMAND

__all__ = ["conversations", "subject_of"]  # fixtures
pytestmark = pytest.mark.usefixtures("conversations")

STORED = "option settings=default\ntimeout 3 x4\ndeliver newest RequestVote 3 -> 1\n"


@pytest.fixture
def check(subject_of, tmp_path):
    def check(*, release=None, names=("old",), stored=STORED, needs=()):
        subject = subject_of(release or [], [CRASHES])
        subject.base, subject.given = None, replace(subject.given, base=None)
        (tmp_path / "old.txt").write_text(stored)
        entry = {"violates": "Totality", "key": "", "needs": [*needs]}
        command = subject.given.adapter.command[0], str(tmp_path / "base/adapter.py")
        subject.known_bugs = BugsOfRelease(
            replace(BARE_COMMAND, known_bugs_file=tmp_path / "known.toml"),
            [KnownBug(name=name, summary="", finding=[entry]) for name in names],
            release=() if release is None else command,
        )
        search = replace(search_named("adapter", "random-1"), steps=200)
        result = run_plan(subject, [search], Deadline())
        (found,) = result.findings
        is_noted = any("stored runs" in note.text for note in plan_notes(result))
        assert is_noted == (found.stored_run is not None)
        return found.stored_run, found.actions, subject.is_known(found, Deadline())

    return check


@pytest.mark.expensive
@pytest.mark.parametrize("release", [None, [CRASHES]])
def test_the_stored_run_stands_in_and_is_not_shortened(check, release):
    assert check(release=release) == ("old", 5, True)


@pytest.mark.expensive
@pytest.mark.parametrize("case", [{"release": []}, {"needs": ["snapshot"]}])
def test_a_new_bug_that_looks_like_a_known_bug_keeps_its_own_run(check, case):
    assert check(**case) == (None, 2, False)


@pytest.mark.expensive
@pytest.mark.parametrize("case", [{"names": ("old", "twin")}, {"stored": "timeout 1\n"}])
def test_a_known_bug_is_shortened_unless_one_stored_run_fits(check, case):
    assert check(**case) == (None, 2, True)


@pytest.mark.expensive
@pytest.mark.parametrize(("term", "stands_in"), [(1, False), (99, True)])
def test_a_stored_run_stands_in_only_if_its_age_would_be_saved(tmp_path, term, stands_in):
    (tmp_path / "old.txt").write_text(
        f"age term {term}\noption mutant=vote-not-persisted\ntimeout 1\ncrash 1\n"
    )
    entry = {"violates": "RESTART-VOTE", "key": "restart-vote"}
    bug = KnownBug(name="old", summary="", finding=[entry])
    known = BugsOfRelease(replace(BARE_COMMAND, known_bugs_file=tmp_path / "known.toml"), [bug])
    adapter = Adapter(
        command=COMMAND, servers=3, step_timeout=120, options=(("mutant", "vote-not-persisted"),)
    )
    setup = AdapterSetup(adapter=adapter, space=Setup(bounds=Bounds(), rules=True))
    with adapter_subject(setup, Deadline()) as subject, closing(AdapterServers(setup)) as servers:
        run = Run(servers)
        run.checker = ContinuingChecker(servers, set(), RunMonitor)
        for event in ElectionTimeout(), Restart():
            run.take(next(run.moves_for(1, event)))
        assert bool(known.stored_finding(run, subject, Deadline())) == stands_in


TWO_LEADERS = "option settings=default\ntimeout 2\nsettle 2 1\ncrash 1\ntimeout 3\nsettle 3 1\n"


@pytest.mark.parametrize(
    ("rules", "stored", "stands_in"),
    [
        (["RESTART-VOTE"], TWO_LEADERS, True),
        (["RESTART-VOTE"], TWO_LEADERS.partition("timeout 3")[0], False),  # without the consequence
        (["RESTART-VOTE", "RESTART-VOTE"], TWO_LEADERS, False),
        (["RESTART-TERM"], TWO_LEADERS, False),
    ],
)
def test_harm_gets_a_stored_run_if_one_bug_explains_it(
    subject_of, tmp_path, rules, stored, stands_in
):
    subject = subject_of([], [FORGETS])
    subject.base, subject.given = None, replace(subject.given, base=None)
    (tmp_path / "bug-0.txt").write_text(stored)
    bugs = [
        KnownBug(
            name=f"bug-{number}", summary="", finding=[{"violates": rule, "key": rule.lower()}]
        )
        for number, rule in enumerate(rules)
    ]
    known = BugsOfRelease(replace(BARE_COMMAND, known_bugs_file=tmp_path / "known.toml"), bugs)
    with closing(AdapterServers(subject.setup)) as servers:
        run = Run(servers)
        run.checker = ContinuingChecker(servers, set(), RunMonitor)
        for node, event in (1, ElectionTimeout()), (2, Restart()), (3, ElectionTimeout()):
            run.violated = None
            run.take(next(run.moves_for(node, event)))
            stabilize(run, {node, 2}, limit=2)
        assert run.violated == "ElectionSafety"
        found = known.stored_finding(run, subject, Deadline())
    expected = "bug-0", ("ElectionSafety", "RESTART-VOTE")
    assert (found and (found.stored_run, found.labels)) == (expected if stands_in else None)


def test_a_damaged_stored_run_is_named(tmp_path):
    runs = {"good": STORED.encode(), "typo": b"timeot 1\n", "binary": b"\xff"}
    runs |= {"young": b"age term 63\ntimeout 1\n", "old": b"age term 1 index 64\ntimeout 1\n"}
    for name, content in runs.items():
        (tmp_path / f"{name}.txt").write_bytes(content)
    entry = {"violates": "Totality", "key": ""}
    bugs = [KnownBug(name=name, summary="", finding=[entry]) for name in (*runs, "no-run")]
    known = BugsOfRelease(replace(BARE_COMMAND, known_bugs_file=tmp_path / "known.toml"), bugs)
    assert [path.stem for path, _ in known.damaged_runs()] == ["typo", "binary", "young"]
