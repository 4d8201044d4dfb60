"""`raft-ref bench conform LIBRARY`: its bugs, its clock and its statistics."""

import json
from contextlib import closing, contextmanager
from types import SimpleNamespace

import pytest
from jsonschema import Draft202012Validator
from msgspec.structs import replace

from model_check.bench.searches import clock
from model_check.bench.searches.comparison import compare_trials
from model_check.bench.searches.targets import BenchTarget, credited_bug, is_drawn, select_targets
from model_check.bench.searches.text import conclusions
from model_check.bench.searches.trial import SearchTrial, TrialResult
from model_check.building.known_bugs import KnownBug
from model_check.cli import bench_searches
from model_check.cli.main import run
from model_check.findings.signature import Signature
from model_check.simulator.guided.continuing import ContinuingSearch
from model_check.stepped.protocol.settings import SettingPart
from model_check.stepped.servers.adapter import AdapterServers
from spec import formats
from spec.rules import RULES_BY_ID
from tests.support.conversations import setup_of

WINDOW = SettingPart(option="window", name="Window", default="8", draw=("1",), values=("2",))


def known(name, *rules, needs=(), **fields):
    texts = dict.fromkeys(("summary", "harm", "upstream"), "")
    bug = KnownBug(name=name, kind="bug", versions=("1",), finding=[], **texts, **fields)
    bug.signatures = [Signature(rule, needs=frozenset(needs)) for rule in rules]
    return bug


def trials(bug, without, simulated):
    figures = {"seconds": 2, "checked_steps": 10, "simulated_steps": 0, "simulating_seconds": 0}
    common = {"release": "x 1", "violations": {}, "failures": [], **figures}
    return [
        TrialResult(seed=seed, simulates=simulates, found_after={bug: time}, **common)
        for simulates, times in ((False, without), (True, simulated))
        for seed, time in enumerate(times)
    ]


@pytest.mark.parametrize("failing", [1, 3])
def test_a_seed_on_which_the_adapter_fails_counts_for_neither_plan(failing):
    results = trials("a", [4, None], [2, 9]) + trials("b", [4, 8], [1, 3])
    results[failing] = replace(results[failing], failures=["not deterministic"])
    comparison = compare_trials(results, 100)
    assert [(bug.seconds_without, bug.seconds_with) for bug in comparison.bugs] == [(4, 2), (6, 2)]
    assert "The adapter failed in 1 trial." in " ".join(conclusions(comparison, 100))


def test_a_library_stands_for_its_release_and_its_corpus():
    release, *corpus = select_targets(["etcd-raft", "etcd-raft@3.7"])
    assert [release] == select_targets(["etcd-raft@3.7"])
    assert corpus == select_targets([target.bug.commit for target in corpus]) != []
    assert "repeated-read" not in [bug.name for bug in release.known]


@pytest.mark.parametrize(
    ("words", "complaint"),
    [
        ("etcd", "'etcd' names no bug"),
        ("etcd-raft@3.6.99", "has no known bugs"),
        ("hashicorp-raft", "owns its threads"),
        ("--seed 1", "Missing argument"),
    ],
)
def test_bad_arguments_are_refused(words, complaint, capsys):
    assert run(["bench", "conform", *words.split()]) == 2
    assert complaint in capsys.readouterr().err


def test_only_bugs_whose_settings_are_drawn_are_timed():
    needs = "Window=1", "Window=2", "Window=8", "Window=0", "node=true"
    drawn = [need for need in needs if is_drawn(known("a", settings=(need,)), [WINDOW])]
    assert drawn == ["Window=1", "Window=2", "Window=8"]


@pytest.mark.parametrize(
    ("needs", "window", "expected"),
    [
        ([], "1", "narrow"),
        ([], "2", None),
        (["restart"], "2", "forgets"),
        (["restart"], "1", None),
        (["after B"], "1", "narrow"),
        (["after B", "snapshot"], "1", None),
    ],
)
def test_a_violation_counts_only_if_one_bug_explains_it(needs, window, expected):
    bugs = [
        known("narrow", "A", settings=("Window=1",)),
        known("forgets", "A", needs=["restart"]),
        known("corrupts", "B", needs=["snapshot"], corrupts_state=True),
    ]
    found = Signature("A", needs=frozenset(needs))
    assert credited_bug(bugs, found, [WINDOW.in_force.everywhere(window)]) == expected


def test_the_clock_counts_children_but_no_pause(monkeypatch):
    now = [100]
    monkeypatch.setattr(clock, "time", SimpleNamespace(process_time=lambda: now[0]))
    monkeypatch.setattr(clock, "children_seconds", lambda: 10 * now[0])
    watch = clock.ProcessorClock()
    now[0] += 1
    with watch.paused(), watch.paused():
        now[0] += 50
    now[0] += 2
    assert (watch.adapter_seconds(), watch.seconds()) == (30, 33)


@pytest.mark.usefixtures("conversations")
@pytest.mark.parametrize(("limit", "is_found"), [(1e9, True), (0, False)])
def test_a_trial_ends_with_its_last_bug_or_at_the_limit(limit, is_found, monkeypatch):
    monkeypatch.setattr(BenchTarget, "known", [known("any", *RULES_BY_ID)])
    trial = SearchTrial(*select_targets(["etcd-raft@3.7"]), [], limit)

    @contextmanager
    def search():
        with closing(AdapterServers(setup_of("settings bug=vote-not-recorded"))) as servers:
            yield ContinuingSearch(servers, "0", trial.check), 1000, ()

    trial.take(search())
    result = trial.result(0, simulates=False)
    assert (result.found_after["any"] is not None) == is_found == bool(result.checked_steps)
    assert result.checked_steps < 1000


def test_slow_bugs_are_chosen_on_other_seeds():
    comparison = compare_trials(
        [
            *trials("slow", [None, None, 30], [2, 3, None]),
            *trials("unlucky", [50, 4, 4], [1, 2, 2]),
            *trials("lost", [1, 1, 1], [None] * 3),
            *trials("rare", [None] * 3, [None] * 3),
        ],
        limit=60,
    )
    ratios = [(bug.ratio, bug.slow_ratio) for bug in comparison.bugs]
    assert ratios == [(20, 20), (2, 2), (1 / 60, None), (1, 1)]
    assert [*conclusions(comparison, 60)][1:] == [
        "Median ratio of 3 slow bugs (over 20 s without simulation on the other seeds): 2.0",
        "Found only without simulation: lost (x 1)",
        "Found by neither: rare (x 1)",
    ]
    assert compare_trials(trials("one seed", [50], [1]), 60).slow_ratio is None


def test_an_interrupt_keeps_the_finished_builds(monkeypatch, tmp_path, capsys):
    def measure(target, *_):
        yield from trials(target.release.name, [8], [2])
        if target.release.name == "raft-rs":
            raise KeyboardInterrupt

    monkeypatch.setattr(bench_searches, "_tested_subject", lambda _: None)
    monkeypatch.setattr(bench_searches, "_trials", measure)
    path = tmp_path / "report.json"
    assert run(["bench", "conform", "etcd-raft@3.7", "raft-rs", "--json", str(path)]) == 4
    report = json.loads(path.read_text("utf-8"))
    Draft202012Validator(formats.schema("bench_conform_report")).validate(report)
    assert [(it["bug"], it["ratio"]) for it in report["searches"]["bugs"]] == [("etcd-raft", 4)]
    assert "8.0 (1)" in capsys.readouterr().out
