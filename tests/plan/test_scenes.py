"""The scenes find the bugs of a key-value Raft, and a missed main scene prevents a pass."""

import sys
from dataclasses import replace

import pytest

from model_check.cli.main import run
from model_check.plan.adapter.declared import DeclaredSubject
from model_check.plan.adapter.subject import adapter_subject
from model_check.plan.runs import SCENES
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.simulator.choosers.scenes.logs import each_leads
from model_check.simulator.choosers.scenes.table import SCRIPTS, Way
from model_check.simulator.guided.scenes import SceneChoice, SceneSearch
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import Deadline
from tests.matrix.cells import STYLES, Style
from tests.matrix.python import kvraft
from tests.support.paths import ROOT

ADAPTER = sys.executable, str(ROOT / "tests/matrix/python/stepped_adapter.py")


def labels(scene, **options):
    """Return what a plain play of each way to ``scene`` violates."""
    adapter = Adapter(command=ADAPTER, servers=3, options=(*options.items(),), step_timeout=120)
    setup = AdapterSetup(adapter=adapter, space=Setup(bounds=Bounds(), rules=True))
    with (
        adapter_subject(setup, Deadline()) as subject,
        subject.searches.random_search(SCENES[0], lambda: None) as (random, _, _),
    ):
        search = SceneSearch(random._servers, "0", lambda: None, SceneChoice(True, [scene]))
        return next(filter(None, search.discoveries(0)), [])


def test_the_raft_has_the_styles_of_the_matrix():
    assert {name: Style(*style) for name, style in kvraft.STYLES.items()} == STYLES


@pytest.mark.expensive
@pytest.mark.parametrize("style", STYLES)
def test_an_early_read_is_stale_in_each_style(style):
    assert "LinearizableReads" in labels("early-read", style=style, bug="reads-before-commit")


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("scene", "bug", "rule"),
    [
        ("figure-8", "commits-old-terms", "COMMIT-CURRENT-TERM"),
        ("overwrite", "commits-too-far", "COMMIT-CONFIRMED"),
    ],
)
def test_a_backlog_crosses_a_limit_that_the_adapter_does_not_expose(scene, bug, rule):
    assert rule in labels(scene, style="no-op", bug=bug)


@pytest.mark.expensive
@pytest.mark.parametrize("is_allowed", [False, True])
def test_a_main_scene_that_never_reaches_its_goal_costs_the_pass(monkeypatch, capsys, is_allowed):
    def read_after_commit(play):
        yield from each_leads(play)
        yield from play.read(play.current_leader())

    harmless = SCRIPTS["early-read"]._replace(ways=lambda *_: iter([Way(read_after_commit)]))
    monkeypatch.setitem(SCRIPTS, "early-read", harmless)
    choice = SceneChoice(is_thorough=True, only=("rivals", "blackout", "early-read"))
    plan = (replace(SCENES[0], steps=1, choice=choice),)
    monkeypatch.setattr(DeclaredSubject, "plan", lambda *_: plan)
    flags = ["--depth=quick", "--workers=1", *["--allow-untested=stale-read"] * is_allowed]
    code = run(["conform", *flags, "--step-timeout=120", "--", *ADAPTER])
    text = " ".join(capsys.readouterr().out.split())
    assert code == (0 if is_allowed else 4), text
    assert "a read at a new leader that lacks a commit" in text
    assert ("--allow-untested stale-read" in text) != is_allowed
