"""``python -m tests.regenerate`` writes what is stale, and with ``--check`` only names it."""

import pytest
from click.testing import CliRunner

from model_check.raft.runs.stored import kept_actions
from tests.regenerate import kept_runs, schemas
from tests.regenerate.__main__ import main


def test_stale_and_missing_files_are_named_and_then_written(tmp_path, monkeypatch):
    current, stale, missing = paths = [tmp_path / f"{name}.json" for name in "abc"]
    current.write_text("new")
    stale.write_text("old")
    monkeypatch.setattr(schemas, "files", lambda: ((path, "new") for path in paths))

    def regenerate(*options):
        done = CliRunner().invoke(main, ["schemas", *options])
        return done.exit_code, [path for path in paths if path.name in done.output]

    assert regenerate("--check") == (1, [stale, missing])
    assert (stale.read_text(), missing.exists()) == ("old", False)
    assert regenerate() == (0, [stale, missing])
    assert regenerate("--check") == (0, [])


@pytest.mark.parametrize("added", [0, 1])
def test_a_search_is_announced_and_so_is_every_run_of_another_length(added, monkeypatch):
    runs = {name: [*kept_actions(name)] for name in ("VOTE-SELF", "VOTE-ONCE")}
    monkeypatch.setattr(kept_runs, "stale", runs.keys)
    monkeypatch.setattr(kept_runs, "search", lambda name: runs[name] + runs[name][:added])
    done = CliRunner().invoke(main, "--check kept-runs")
    assert "for runs of VOTE-SELF, VOTE-ONCE" in done.output
    for name, actions in runs.items():
        assert (f"{name} now has {len(actions) + added} steps" in done.output) == bool(added)
    assert ("run this command again" in done.output) == bool(added)


@pytest.mark.parametrize("kind", ["", "tables", "locks", "kept-runs", "unsat-cores", "findings"])
def test_an_unknown_name_is_a_usage_error(kind):
    done = CliRunner().invoke(main, f"--check {kind} nonsense")
    assert done.exit_code == 2
    assert "nonsense" in done.output
