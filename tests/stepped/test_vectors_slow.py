"""The large cases of `tests.stepped.test_vectors`."""

import hashlib
import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st
from jsonschema import Draft202012Validator

from model_check.cli.main import run
from model_check.stepped.vectors.reading import NoSuite, read_suite, read_traces
from model_check.stepped.vectors.suite import make_suite
from raft_ref import Event
from raft_ref.schema import members_of
from spec import formats
from spec.rules import FEATURE_RULES
from tests.stepped import test_vectors as small

pytestmark = pytest.mark.slow("oracle")


@pytest.fixture(scope="module")
def suite():
    return make_suite(small.SMALL)


@pytest.fixture(scope="module")
def written(suite, tmp_path_factory):
    return small.write(suite, tmp_path_factory.mktemp("vectors"))


def test_a_suite_with_all_bugs_shows_each_and_holds(suite, written):
    small.require_every_rule_and_bug(suite)
    small.test_files_match_the_schema_and_are_read_as_written(suite, every=1)
    small.test_a_forbidden_answer_differs_and_breaks_a_rule(suite)
    assert sum(len(case.forbidden) for case in suite.steps.cases) > 100
    assert run(["vectors", "check", str(written)]) == 0


def digests(directory: Path, seed: str) -> dict[str, str]:
    command = [sys.executable, "-m", "model_check", "vectors", "--out", str(directory)]
    environment = {**os.environ, "PYTHONHASHSEED": seed}
    subprocess.run(command, check=True, capture_output=True, env=environment)  # noqa: S603 - ours
    return {
        path.name: hashlib.sha256(path.read_bytes()).hexdigest() for path in directory.iterdir()
    }


def test_the_whole_suite_is_reproducible_and_as_large_as_the_page_says(
    tmp_path: Path,
) -> None:
    assert digests(tmp_path / "1", "1") == digests(tmp_path / "2", "2")
    page = (tmp_path / "1" / "README.md").read_text("utf-8")
    for name in ("step.json", "trace.json"):
        counts = json.loads((tmp_path / "1" / name).read_bytes())["counts"]
        assert f"{counts['cases']:,}" in page
        assert f"{counts['covering']:,}" in page


@given(st.binary() | st.text().map(str.encode))
def test_garbage_is_not_a_suite(written: Path, text: bytes) -> None:
    def overwritten(name: str) -> Path:
        path = written.with_name(f"{written.name}-garbage-{name}")
        if not path.exists():
            shutil.copytree(written, path)
        (path / name).write_bytes(text)
        return path

    for name in ("step.json", "trace.json"):
        with pytest.raises(NoSuite):
            read_suite(overwritten(name))
    with pytest.raises(NoSuite):
        read_traces(overwritten("trace.json"), 3)


def test_a_suite_with_the_extensions_for_elections_exercises_their_rules(tmp_path: Path) -> None:
    features = ["--noop", "--pre-vote", "--sticky", "--check-quorum", "--transfer"]
    assert (
        run(["vectors", "--out", str(tmp_path), "--servers", "2", "--no-restarts", *features]) == 0
    )
    assert run(["vectors", "check", str(tmp_path)]) == 0
    steps = json.loads((tmp_path / "step.json").read_text())
    Draft202012Validator(formats.schema("vectors")).validate(steps)
    rules = [rule for rule in FEATURE_RULES if rule.serves_liveness and rule.group != "membership"]
    assert all(steps["counts"]["rules"][rule.id] for rule in rules)
    assert {case["event"]["type"] for case in steps["cases"]} == {
        kind.__name__ for kind in members_of(Event)
    } - {"Compact", "ReadRequest", "LeaseExpired", "ChangeRequest", "ApplyTurn", "RequestTimeout"}
