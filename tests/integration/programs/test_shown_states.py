"""A program that shows its log is judged by it."""

from model_check.world.judges.scope import FIGURE_3
from model_check.world.runs import RunManner, run_and_check
from tests.support.linux_programs import example_harness, needs_supervisor

pytestmark = needs_supervisor


def calm_run(folder, *changes):
    harness = example_harness(folder / "project", "undecoded", *changes)
    return run_and_check(harness, 0, folder, frozenset(), {}, RunManner(is_calm=True))


def test_a_correct_program_passes_all_of_figure_3(tmp_path):
    run = calm_run(tmp_path, "shows-all")
    assert (run.findings, run.inconclusive_reason) == ([], "")
    assert run.world.checks >= {*FIGURE_3, "applied index"}


def test_only_the_log_shows_a_bug_that_has_harmed_no_client(tmp_path):
    assert not calm_run(tmp_path, "mixes-up-values").findings
    findings = calm_run(tmp_path, "mixes-up-values", "shows-all").findings
    assert "LogMatching" in {it.rule for it in findings}
