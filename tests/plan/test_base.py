"""Searches and findings of an adapter that is compared with a base. Both are edits of the toy."""

import sys
from contextlib import ExitStack, closing
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace as Fake

import pytest

from model_check.building.errors import UnknownBase
from model_check.building.session import BuildSession
from model_check.plan.adapter.subject import AdapterSubject
from model_check.plan.guided import GuidedSearchRunner
from model_check.plan.results import SearchResult
from model_check.raft.age import ClusterAge
from model_check.raft.bounds import Bounds
from model_check.simulator.against import similar
from model_check.simulator.run import Run
from model_check.simulator.stabilize import stabilize
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.servers.against import AdapterBuild, BaseDifferences, comparison_with
from model_check.support.deadline import Deadline
from raft_ref import ElectionTimeout, Restart
from raft_ref.examples import toy
from tests.support.conversations import conversations, setup_of  # noqa: F401
from tests.support.plans import search_named
from tests.support.targets import BARE_COMMAND, library_target

pytestmark = pytest.mark.usefixtures("conversations")

FORGETS = 'self.bug == "forgets-vote"', "True"
CRASHES = "        free =", "        assert m['from'] != 3\n        free ="


@pytest.fixture
def subject_of(tmp_path, monkeypatch):
    def built(name, edits):
        text = Path(toy.__file__).read_text("utf-8")
        for before, after in edits:
            assert before in text
            text = text.replace(before, after)
        (tmp_path / name).mkdir()
        (path := tmp_path / name / "adapter.py").write_text(text, "utf-8")
        return sys.executable, str(path)

    def subject(old, new):
        base = stack.enter_context(closing(comparison_with(built("base", old))))
        setup = setup_of("toy", properties=("ElectionSafety",))
        adapter = replace(setup.adapter, command=built("changed", new))
        with closing(AdapterServers(setup := replace(setup, adapter=adapter))) as servers:
            tested = Fake(hidden=servers.reader.hidden, shortfalls=["a crash"], failed_step=None)
        tested.failure = None
        return AdapterSubject(replace(setup, base=base), servers.reader.init, tested, None)

    monkeypatch.setattr(similar, "NEARBY_STEPS", 1)
    monkeypatch.setattr(similar, "FIRST_STEPS", 1)
    monkeypatch.setattr(similar, "shortened_within", lambda run, _: (run, False))
    with ExitStack() as stack:
        yield subject


def finding_of(subject, name):
    """Return the violation of ``name`` when S2 votes for S1, restarts, and is asked by S3."""
    with closing(AdapterServers(replace(subject.setup, base=None))) as servers:
        run = Run(servers, name)
        for node, event in (1, ElectionTimeout()), (2, Restart()), (3, ElectionTimeout()):
            if run.violated is None:
                run.take(next(run.moves_for(node, event)))
                stabilize(run, {node, 2}, limit=2)
    return subject.with_signatures(subject.confirmed(run))


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("old", "name", "is_old"),
    [
        ([FORGETS], "RESTART-VOTE", True),
        ([], "RESTART-VOTE", False),
        ([FORGETS], "ElectionSafety", True),
        ([], "ElectionSafety", False),
        ([CRASHES], "Totality", True),
        ([FORGETS], "Totality", False),
    ],
)
def test_a_finding_and_its_breaches_are_compared_one_by_one(subject_of, old, name, is_old):
    subject = subject_of(old, [FORGETS, CRASHES] if name == "Totality" else [FORGETS])
    finding = finding_of(subject, name)
    assert (finding.is_old, bool(finding.accepted_breaches)) == (is_old, FORGETS in old)
    assert not subject.base.old
    assert subject.is_shown_by(subject.base, finding) == is_old
    is_exact = subject.is_shown_by(subject.base, finding, with_breaches=True)
    assert (is_exact, bool(subject.base.old)) == (is_old and FORGETS in old, bool(old))


@pytest.mark.expensive
@pytest.mark.parametrize("is_old", [False, True])
def test_only_an_old_crash_excuses_that_of_the_self_test(subject_of, is_old):
    always = CRASHES, ("!= 3", "== 0")
    subject = subject_of(always * is_old, always)
    subject.tested.failed_step = finding_of(subject, "Totality").failure
    search = replace(search_named("adapter", "random-1"), steps=15)
    result = subject.complete(search, frozenset(), Deadline(), stop_at_first=True)
    assert (bool(result.old), result.remark, subject.base.old) == (is_old, None, {})
    assert bool(result.findings) == bool([*subject.shortfalls()]) == (not is_old)


def test_an_exploration_says_that_it_compares_only_one_run(subject_of, monkeypatch):
    def explore(_, search, ignored, *_deadline, goes_on):
        return SearchResult(search=search, findings=() if ignored else (finding,))

    subject, search = subject_of([FORGETS], [FORGETS]), search_named("adapter", "restarts")
    finding = replace(finding_of(subject, "RESTART-VOTE"), is_old=False)
    monkeypatch.setattr(type(subject.searches), "search", explore)
    result = subject.complete(search, frozenset(), Deadline(), stop_at_first=False)
    assert (result.findings, "only one run" in result.remark) == ((), True)


def test_a_base_without_membership_or_ages_takes_runs_in_a_plain_cluster():
    toy, age = setup_of("toy"), ClusterAge(term=255)
    bounds = Bounds(servers=4, voters=3)
    given = replace(
        toy, adapter=replace(toy.adapter, servers=4), space=replace(toy.space, bounds=bounds)
    )
    with closing(
        AdapterBuild(toy.adapter.command, BaseDifferences(has_fixed_members=True))
    ) as base:
        servers = base.like(Fake(given=given.aged(age), setup=Fake(age=age)))
        assert [state.current_term for state in servers.initial] == [0] * 4


def test_a_build_keeps_its_process_until_the_adapter_differs():
    toys = [Fake(given=setup_of(it), setup=Fake(age=None)) for it in ("toy", "toy bug=votes-twice")]
    with closing(AdapterBuild()) as build:
        first = build.like(toys[0])
        assert [build.like(it) and build.is_open(first) for it in toys] == [True, False]
    assert not build.is_open(first)


@pytest.mark.parametrize(
    ("base", "known"), [("1.0.0", ("a",)), ("2.0.0", ("b",)), (".", ("a", "b"))]
)
def test_a_tested_release_has_only_its_own_known_bugs(base, known, monkeypatch):
    bugs = Fake(versions=["1.0.0"], signatures=["a"]), Fake(versions=["2.0.0"], signatures=["b"])
    monkeypatch.setattr("model_check.building.target.known_bugs_of", lambda _: bugs)
    monkeypatch.setattr("model_check.building.loaders.library.built", lambda it, *_: (str(it),))
    target = replace(library_target("raft-rs@2.0.0"), tested_versions=("1.0.0", "2.0.0"))
    said = []
    with BuildSession(said.append) as session:
        assert target.base(base, None, session).known == known
        with pytest.raises(UnknownBase, match="needs --library"):
            BARE_COMMAND.base(base, None, session)
    assert ("nothing can be new" in "".join(said)) == (base == "2.0.0")


@pytest.mark.expensive
def test_an_interrupt_while_the_servers_are_closed_loses_no_finding(subject_of, monkeypatch):
    def interrupted(*arguments, **options):
        result_of(*arguments, **options)
        raise KeyboardInterrupt

    result_of, subject = GuidedSearchRunner.result_of, subject_of([], [CRASHES])
    monkeypatch.setattr(GuidedSearchRunner, "result_of", interrupted)
    search = replace(search_named("adapter", "random-1"), steps=200)
    result = subject.complete(search, frozenset(), Deadline(), stop_at_first=False)
    assert [finding.names for finding in result.findings] == [("Totality",)]
    assert result.incomplete.startswith("stopped by")


@pytest.mark.expensive
def test_played_runs_end_at_the_first_new_violation(subject_of):
    subject, search = subject_of([], [FORGETS]), search_named("adapter", "known-runs")
    result = subject.complete(search, frozenset(), Deadline(), stop_at_first=True)
    assert result.incomplete == "stopped at the first finding"
    assert "RESTART-VOTE" in result.violated
    assert not result.has_gone_on
