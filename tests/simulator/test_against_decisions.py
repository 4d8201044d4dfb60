"""Which means `BaseComparison` tries on a violation, and what it concludes from their results.

The results are given here. ``test_against_runs.py`` has the means themselves.
"""

from dataclasses import replace
from types import SimpleNamespace as Fake

import pytest

from model_check.findings.signature import Signature
from model_check.findings.stall import Stall
from model_check.kernel.node import ExternalFailure
from model_check.simulator.against import comparison, similar
from model_check.simulator.against.comparison import BaseComparison
from model_check.simulator.against.inputs import InputReplay
from model_check.simulator.against.similar import FIRST_STEPS, NEARBY_STEPS, SimilarRuns
from model_check.support.deadline import Deadline

BREACH, CRASH = Signature("VOTE-ONCE", "a"), Signature("Totality", "panic")
CONSEQUENCE, STUCK = Signature("ElectionSafety"), Signature("Progress", "no-leader")
STALL = Stall("Progress", "", begins=1, timeouts=1, key="no-leader")
ALL_MEANS = "replay, near, short replay, short near"


def needing(signature, *needs):
    return replace(signature, needs=frozenset(needs))


class ScriptedBuild:
    starts = is_running = True

    def like(self, servers):
        self.is_running = True
        return servers if self.starts else None

    def is_open(self, _):
        return self.is_running

    def close(self):
        self.is_running = False


class ScriptedComparison(BaseComparison):
    """Only the means `shown_by` shows a violation."""

    shown_by, label, effect = None, STALL.label, "commits"
    is_literal = refuses_inputs = False
    repeats_itself = True

    def __init__(self):
        self.base, self.changed = ScriptedBuild(), ScriptedBuild()
        self.known, self.tried, self.steps, self.ignored = [], [], [], set()
        super().__init__(self.base, self.changed, self.known)

    def _tries(self, means, occurrence):
        self.tried.append(means if occurrence.moves else f"short {means}")
        return self.tried[-1] == self.shown_by

    def replay(self, occurrence, servers, _):
        self.last_replay = Fake(
            occurrence=occurrence,
            run=Fake(servers=servers, label=self.label, failure=None),
            is_literal=self.is_literal,
            shows_violation=lambda: self._tries("replay", occurrence),
        )
        return self.last_replay

    def search(self, occurrence, *_):
        def finds(_, steps, is_literal):
            self.steps.append(steps)
            return self._tries("near", occurrence)

        return Fake(finds=finds)

    def fed(self, occurrence, _):
        is_shown = self._tries("inputs", occurrence)
        if self.refuses_inputs:
            raise ExternalFailure("unknown message")
        return Fake(found=[Signature("TERM-ADOPT"), *[occurrence.signature] * is_shown])

    def repeated(self, occurrence):
        known = Fake(base=Fake(last_new=replace(occurrence, moves=[])))
        run = Fake(label="short", moves=occurrence.moves, checker=Fake(baseline_monitor=known))
        return run if self.repeats_itself else None

    def begun_run(self, shown_by=None):
        self.shown_by, self.tried, run = shown_by, [], self.of_new_run()
        run.follow(Fake(servers=Fake(setup=Fake(ignored=self.ignored)), moves=["a", "b", "c"]))
        run.is_thorough = True
        return run

    def ask(self, signature, shown_by=None, stall=None):
        """Return the evidence that is counted for a violation, and the means that are tried."""
        before = self.old.copy()
        is_old = self.begun_run(shown_by).shows(signature, stall)
        counted = [evidence for _, evidence in (self.old - before).elements()]
        assert len(counted) == is_old
        return counted[0] if is_old else "new", ", ".join(self.tried)


@pytest.fixture
def compared(monkeypatch):
    scripted = ScriptedComparison()
    monkeypatch.setattr(comparison, "TolerantReplay", scripted.replay)
    monkeypatch.setattr(similar, "NearbySearch", scripted.search)
    monkeypatch.setattr(similar, "shortened_within", lambda run, _: (run, True))
    alike = Fake(differs=False, is_shown_with_other_limit=lambda: False)
    monkeypatch.setattr(similar, "BatchComparison", lambda *_: alike)
    monkeypatch.setattr(similar, "evidence_for_crash", lambda *_, presumes: None)
    monkeypatch.setattr(similar, "effect_of", lambda *_: scripted.effect)
    monkeypatch.setattr(SimilarRuns, "_repeated", scripted.repeated)
    monkeypatch.setattr(InputReplay, "_fed", scripted.fed)
    return scripted


@pytest.mark.parametrize(
    ("shown_by", "evidence", "tried"),
    [
        ("replay", "same run", "replay"),
        ("near", "similar run", "replay, near"),
        ("short replay", "similar run", "replay, near, short replay"),
        ("short near", "similar run", ALL_MEANS),
        ("inputs", "new", ALL_MEANS),
    ],
)
def test_the_cheapest_means_come_first(compared, shown_by, evidence, tried):
    assert compared.ask(needing(BREACH, "restart"), shown_by) == (evidence, tried)
    kept = [*compared.first_old], [*compared.new_runs]
    assert kept == (([], ["short"]) if evidence == "new" else ([BREACH], []))


@pytest.mark.parametrize(("is_literal", "first"), [(False, FIRST_STEPS), (True, NEARBY_STEPS)])
def test_a_literal_replay_gets_all_steps_at_once(compared, is_literal, first):
    compared.is_literal = is_literal
    compared.ask(BREACH)
    assert compared.steps == [first, NEARBY_STEPS]


@pytest.mark.parametrize(
    ("found", "known", "is_literal", "evidence"),
    [
        (BREACH, [BREACH], False, "same inputs"),
        (BREACH, [BREACH], True, "new"),
        (BREACH, [needing(BREACH, "restart")], False, "new"),
        (needing(BREACH, "restart", "after RESTART-VOTE"), [], False, "same inputs"),
        (needing(CRASH, "after RESTART-VOTE"), [], False, "new"),
        (CONSEQUENCE, [CONSEQUENCE], False, "new"),
    ],
)
def test_one_server_excuses_only_what_is_expected_of_it(
    compared, found, known, is_literal, evidence
):
    compared.known += known
    compared.is_literal = is_literal
    assert compared.ask(found, "inputs")[0] == evidence


@pytest.mark.parametrize(
    ("old", "found", "tried"),
    [
        (BREACH, needing(BREACH, "restart"), "inputs"),
        (needing(BREACH, "restart"), BREACH, "replay, inputs"),
        (CRASH, CRASH, "replay, inputs"),
    ],
)
def test_a_crash_or_new_conditions_are_replayed_first(compared, old, found, tried):
    compared.ask(old, "replay")
    assert compared.ask(found, "inputs") == ("same inputs", tried)


def test_an_old_kind_can_be_new_and_is_then_always_replayed(compared):
    compared.ask(BREACH, "replay")
    assert compared.ask(BREACH) == ("new", f"inputs, {ALL_MEANS}")
    assert compared.ask(BREACH, "near") == ("new", "replay, inputs")


def test_a_base_that_cannot_read_the_messages_gets_only_whole_runs(compared):
    compared.known.append(BREACH)
    compared.refuses_inputs = True
    assert compared.ask(BREACH, "near") == ("similar run", "replay, inputs, replay, near")
    assert compared.ask(BREACH, "replay") == ("same run", "replay")


def test_what_cannot_be_compared_is_new(compared):
    compared.changed.starts = compared.repeats_itself = False
    assert compared.ask(BREACH, "near") == ("new", "replay")
    compared.base.starts = False
    assert compared.ask(CRASH, "replay") == ("new", "")


def test_no_variation_is_tried_for_an_ignored_rule_or_while_shortening(compared):
    compared.ignored.add(BREACH.violates)
    assert compared.ask(BREACH, "near") == ("new", "replay")
    for means in ("near", "replay"):
        run = compared.begun_run(means)
        run.is_thorough = False
        assert (run.shows(CRASH), compared.old) == (means == "replay", {})


@pytest.mark.parametrize(
    ("presumes", "is_literal", "presumed"),
    [(True, False, [3, 5, 6, 7]), (False, False, []), (True, True, [])],
)
def test_repetitions_are_shortened_at_powers_of_two(compared, presumes, is_literal, presumed):
    compared.begin(Deadline(), presumes=presumes)
    compared.is_literal = is_literal
    found = [compared.ask(needing(CONSEQUENCE, "restart"), "short near")[0] for _ in range(9)]
    assert [number for number, it in enumerate(found) if it != "similar run"] == presumed
    assert compared.ask(CONSEQUENCE)[0] == "new"


def test_a_breach_with_another_effect_is_no_repetition(compared):
    assert [compared.ask(BREACH, "short near")[0] for _ in range(6)][-1] == "presumed"
    compared.effect = "only replies"
    assert compared.ask(BREACH)[0] == "new"


def test_a_breach_on_another_event_is_no_repetition(compared):
    old, new = (replace(BREACH, step=frozenset({("event", it)})) for it in ("Restart", "Compact"))
    assert [compared.ask(old, "short near")[0] for _ in range(6)][-1] == "presumed"
    assert compared.ask(new)[0] == "new"


@pytest.mark.parametrize(
    ("presumes", "is_literal", "causes", "is_old"),
    [
        (True, False, [BREACH], True),
        (False, False, [BREACH], False),
        (True, True, [BREACH], False),
        (True, False, [], False),
    ],
)
def test_harm_is_presumed_old_only_after_old_breaches(
    compared, presumes, is_literal, causes, is_old
):
    compared.begin(Deadline(), presumes=presumes)
    compared.is_literal = is_literal
    assert compared.begun_run().shows_consequence(CONSEQUENCE, causes) == is_old


def test_a_new_breach_stays_new_in_its_run_and_so_does_its_harm(compared):
    run = compared.begun_run()
    fork = run.copy()
    assert not run.shows(BREACH)
    compared.shown_by = "replay"
    assert (run.shows(BREACH), run.shows_consequence(CONSEQUENCE, [BREACH]), run.has_old) == (
        False,
    ) * 3
    assert (fork.shows(BREACH), fork.shows_consequence(CONSEQUENCE, [BREACH]), fork.has_old) == (
        True,
    ) * 3


def test_an_old_broken_promise_corrupts_no_state(compared):
    run, promise = compared.begun_run("replay"), Signature("MinorPromise", "window")
    assert [run.shows(it) and run.has_old for it in (promise, BREACH, promise)] == [
        False,
        True,
        True,
    ]


@pytest.mark.parametrize("means", ["replay", "short replay"])
def test_a_stall_with_another_symptom_is_at_most_presumed_old(compared, means):
    compared.label = "Progress: vote-ignored"
    assert compared.ask(STUCK, means, STALL)[0] == "presumed"
    assert compared.first_old[STUCK].moves == ["a"]
    compared.begin(Deadline(), presumes=False)
    assert compared.ask(STUCK, means, STALL)[0] == "new"


def test_a_suspected_stall_is_waited_out_unless_its_verdict_is_clear(compared):
    assert not compared.begun_run("replay").repeats(STUCK, STALL)
    compared.ask(STUCK, "replay", STALL)
    assert not compared.begun_run().repeats(STUCK, STALL)
    run = compared.begun_run("replay")
    assert [run.repeats(STUCK, STALL) for _ in range(2)] == [True, True]
    assert (compared.old, compared.last_replay.is_impatient) == ({(STUCK, "same run"): 2}, True)
    compared.base.starts = False
    assert not compared.begun_run("replay").repeats(STUCK, STALL)
    compared.base.starts = True
    assert compared.ask(STUCK, None, STALL)[0] == "new"
    assert (compared.begun_run().repeats(STUCK, STALL), compared.tried) == (True, [])


def test_both_builds_are_closed(compared):
    compared.close()
    assert (compared.base.is_running, compared.changed.is_running) == (False, False)


@pytest.mark.parametrize(("is_known", "asks_base"), [(False, False), (True, True)])
def test_only_an_unexpected_kind_is_shortened_without_the_base(
    compared, monkeypatch, is_known, asks_base
):
    def shortened(run, _):
        compared.is_old(
            run.checker.baseline_monitor.base.last_new, compared.of_new_run(), follows_old=False
        )
        compared.tried.append("shortened")
        return run, True

    monkeypatch.setattr(similar, "shortened_within", shortened)
    compared.is_literal = True
    compared.known += [BREACH] * is_known
    tried = f"replay, near, {'short replay, ' * asks_base}shortened, short replay, short near"
    assert compared.ask(BREACH) == ("new", tried)


def test_a_run_that_shortens_to_an_old_bug_is_shortened_again_with_the_base(compared, monkeypatch):
    results = iter(["short replay", None])

    def shortened(run, _):
        compared.shown_by = next(results)
        return run, True

    monkeypatch.setattr(similar, "shortened_within", shortened)
    compared.is_literal = True
    assert compared.ask(BREACH) == ("new", "replay, near, short replay, short replay, short near")
