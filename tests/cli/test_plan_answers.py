"""The answers of the plan of ``conform``: first lines, omissions, sizes, files and progress."""

import json
import re
import sys
from dataclasses import replace
from types import SimpleNamespace

import pytest

from model_check.cli import plan as cli_plan
from model_check.cli.main import run
from model_check.plan.adapter import subject as adapter_subject
from model_check.plan.adapter.searches import AdapterSearches
from model_check.plan.features import ALL_FEATURES
from model_check.plan.plan import plan_of, with_servers
from model_check.plan.verdict import PlanResult
from model_check.raft.bounds import Bounds
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.self_test.checks import self_test
from raft_ref.adapter import AdapterServer
from tests.plan.test_baseline import KNOWN
from tests.support import in_process
from tests.support.answers import details_in, flat
from tests.support.paths import ROOT
from tests.support.plans import TOY as TOY_FILE
from tests.support.surveys import guided

TOY = "--", sys.executable, TOY_FILE
QUICK = "conform --depth quick --workers 1"
TWO_VOTES = f"{QUICK} --option bug=votes-twice"


@pytest.fixture(autouse=True)
def started(monkeypatch, shared_self_tests):
    """The sizes of the clusters that are started, in a plan of a few hundred steps."""
    sizes = set()

    def start(adapter):
        sizes.add(adapter.servers)
        return in_process.start(adapter)

    searches = (
        guided("adapter", 200),
        replace(guided("adapter", 50), bounds=Bounds(servers=2)),
    )
    monkeypatch.setattr(Adapter, "start", start)
    monkeypatch.setattr("model_check.plan.subject.plan_of", lambda *_, **__: searches)
    monkeypatch.setattr("model_check.plan.consequences.STEPS", {"quick": 50})
    monkeypatch.setattr("model_check.plan.execution.missed_situations", lambda *_: ())
    return sizes


@pytest.mark.expensive
def test_a_pass_names_what_the_adapter_leaves_out(answer, monkeypatch):
    monkeypatch.setattr(AdapterServer, "left_out", lambda _: ["witnesses"])
    skeleton = ROOT / "adapters/skeletons/python/adapter.py"
    text = flat(answer(0, QUICK, "--", sys.executable, skeleton))
    omitted = text.partition("left out")[2]
    assert all(
        each in omitted for each in ("crashes before a write", "lagging apply", "witnesses")
    ), text
    assert "random timeouts" in omitted
    assert "restarts" not in omitted
    assert "timer resets" not in omitted
    assert "batch" not in text


@pytest.mark.expensive
def test_no_search_leaves_a_fixed_size(answer, started, monkeypatch):
    monkeypatch.setattr(adapter_subject, "self_test", self_test)
    monkeypatch.setattr("model_check.plan.consequences.STEPS", {"quick": 300})
    assert "only 3 servers" in answer(1, f"{TWO_VOTES} --servers 3", *TOY)
    assert started == {3}


@pytest.mark.expensive
def test_the_self_test_has_the_fixed_size_too(started, monkeypatch):
    monkeypatch.setattr(adapter_subject, "self_test", self_test)
    assert run([*QUICK.split(), "--servers=2", *map(str, TOY)]) == 0
    assert started == {2}


@pytest.mark.parametrize("servers", [1, 2, 3, 5, 7])
def test_a_plan_of_one_size_keeps_its_random_runs(servers):
    whole = plan_of("adapter", "deep", ALL_FEATURES, simulates=True)
    fixed = with_servers(whole, servers)
    assert {search.bounds.servers for search in fixed} == {servers}
    random = {search.name for search in whole if search.name.startswith(("random", "simulated"))}
    assert random <= {search.name for search in fixed}
    assert all(search.is_resized != (search in whole) for search in fixed)


@pytest.mark.expensive
def test_nothing_is_searched_if_no_server_sends_a_message(answer, monkeypatch, tmp_path):
    monkeypatch.setattr("model_check.stepped.self_test.checks.SelfTest.kinds", {})
    monkeypatch.setattr(adapter_subject, "self_test", self_test)
    monkeypatch.delattr(AdapterSearches, "search")
    files = [f"--{kind}={tmp_path / kind}" for kind in ("json", "junit", "html")]
    text = flat(answer(4, QUICK, *files, *TOY))
    assert text.startswith("inconclusive: nothing was searched, since in the self-test no server")
    assert json.loads((tmp_path / "json").read_text())["verdict"] == "inconclusive"


@pytest.mark.expensive
@pytest.mark.parametrize(("doubt", "code", "word"), [(None, 0, "passed"), ("x", 4, "inconclusive")])
def test_tolerated_findings_begin_with_the_word_of_the_exit_code(
    answer, monkeypatch, doubt, code, word
):
    monkeypatch.setattr("model_check.findings.consequence.Consequence.fails", False)
    monkeypatch.setattr(PlanResult, "why_worse_may_be_missed", doubt)
    text = answer(code, f"{TWO_VOTES} --fail-on safety", *TOY)
    assert text.startswith(f"{word}: no finding is bad enough for --fail-on safety")
    assert details_in(text).startswith(f"{word}: ")


@pytest.mark.expensive
def test_ci_output_is_inconclusive_beside_tolerated_findings(monkeypatch, capsys, tmp_path):
    monkeypatch.setattr("model_check.findings.consequence.Consequence.fails", False)
    monkeypatch.setattr(PlanResult, "why_worse_may_be_missed", "x")
    files = [f"--{kind}={tmp_path / kind}" for kind in ("junit", "html")]
    assert run([*TWO_VOTES.split(), "--fail-on=safety", "--github", *files, *map(str, TOY)]) == 4
    titles = re.findall(r"(?m)^::(\w+) title=raft-ref (\w+)::", capsys.readouterr().out)
    assert titles[:2] == [("error", "inconclusive"), ("warning", "tolerated")]
    junit = (tmp_path / "junit").read_text("utf-8")
    assert re.search('<error message="inconclusive: [^"]* may have been missed: x"', junit)
    assert ">inconclusive</span></h1>" in (tmp_path / "html").read_text("utf-8")


@pytest.mark.expensive
def test_a_failure_of_the_adapter_is_shown_beside_findings(answer, monkeypatch):
    test, failure = adapter_subject.self_test, AdapterFailed("a field is unknown")
    monkeypatch.setattr(
        adapter_subject, "self_test", lambda *given, **_: replace(test(*given), failure=failure)
    )
    assert "adapter has failed, too: a field is unknown" in flat(answer(1, TWO_VOTES, *TOY))


@pytest.mark.expensive
def test_saved_runs_have_the_numbers_of_their_causes(answer, tmp_path):
    text = answer(1, f"{TWO_VOTES} --save-schedule", f"{tmp_path}/saved/", *TOY)
    numbers = sorted(path.name.partition("-")[0] for path in (tmp_path / "saved").iterdir())
    assert "[2]" not in text
    assert numbers[:2] == ["01", "01.2"]
    assert numbers[-1].startswith("01.")


@pytest.mark.expensive
def test_the_milestones_in_a_findings_run_count_as_reached(answer, monkeypatch):
    monkeypatch.setattr(
        "model_check.simulator.guided.search.GuidedSearch._note_milestones", lambda *_: None
    )
    assert (
        " reached election" in flat(details_in(answer(1, TWO_VOTES, *TOY))).split("not reached")[0]
    )


def test_the_estimate_counts_down_and_is_dropped_once_it_is_wrong(monkeypatch):
    clock = SimpleNamespace(monotonic=iter([0, 0, 5, 80]).__next__)
    monkeypatch.setattr(cli_plan, "time", clock)
    searches = [guided("adapter", 10_000)] * 10
    status = cli_plan._Status(PlanResult(subject=SimpleNamespace(kind="adapter"), planned=searches))
    assert str(status).endswith("about 40 s left")
    assert str(status).endswith("about 35 s left")
    assert str(status).endswith("slower than estimated (80 s so far)")


@pytest.mark.expensive
def test_an_entry_that_is_not_seen_is_not_called_fixed(answer, tmp_path):
    (known := tmp_path / "known.toml").write_text(KNOWN)
    assert "may be rare rather than fixed" in flat(answer(0, f"{QUICK} --baseline", known, *TOY))
