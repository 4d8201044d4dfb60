"""What PREVOTE-QUORUM and CONTACT-VOTE exempted in 0.1.0 stays tolerated, unless the profile is
strict."""

import json
from dataclasses import replace
from pathlib import Path

import pytest

from model_check import Bounds, Means, Setup, check
from model_check.cli.main import run
from spec.monitor.profiles import BUILT_IN, parse_profile
from tests.stepped.test_elections import HEAD, START, stands_twice
from tests.support.deviating_steps import STEPS
from tests.support.untested import UNTESTED

EXEMPTED = "retries-without-pre-vote", "counts-a-late-pre-vote", "votes-for-its-former-leader"
RETRYING = Setup(
    bounds=Bounds(servers=2, max_term=2, max_log=0, pre_vote=True, only_timeout=(1,)),
    rules=True,
    mutant="candidate-retries-without-pre-vote",
)


@pytest.fixture
def stored(tmp_path: Path) -> str:
    """A profile of the user's, with its lock."""
    for suffix in ("", ".lock"):
        text = (BUILT_IN / f"even-quorum.toml{suffix}").read_text("utf-8")
        (tmp_path / f"own.toml{suffix}").write_text(text)
    return str(tmp_path / "own.toml")


def violated(setup: Setup) -> str | None:
    found = check(setup, means=Means(engine="reference")).exploration.violation
    return found and found.property


def test_a_check_in_python(stored: str) -> None:
    assert violated(RETRYING) is None
    assert violated(replace(RETRYING, profile=stored)) is None
    assert violated(replace(RETRYING, profile="strict")) == "PREVOTE-QUORUM"


def test_a_file_may_be_strict_without_a_new_lock(stored: str) -> None:
    Path(stored).write_text("strict = true\n" + Path(stored).read_text())
    assert violated(replace(RETRYING, profile=stored)) == "PREVOTE-QUORUM"
    with pytest.raises(ValueError, match="true or false"):
        parse_profile("", 'strict = "yes"')


@pytest.mark.parametrize("name", EXEMPTED)
@pytest.mark.parametrize("profile", ["paper", "paper-single", "etcd", "hashicorp", "ra", "strict"])
def test_each_exemption_is_in_force(name: str, profile: str) -> None:
    setup = Setup(bounds=Bounds(pre_vote=True, sticky=True), rules=True, profile=profile)
    checker = replace(setup.bounds.checker, profile=setup.tolerated)
    broken = [{rule.id for rule, _ in checker.verdicts(each)} for each in STEPS[name]]
    rules = {"PREVOTE-QUORUM", "CONTACT-VOTE"}
    assert [bool(each & rules) for each in broken] == [profile == "strict", True]


def test_a_trace_by_the_paper(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "trace.ndjson"
    path.write_text("".join(json.dumps(each) + "\n" for each in (HEAD, START, *stands_twice(2))))
    assert run(["trace", str(path), UNTESTED, "--profile=paper"]) == 0
    assert capsys.readouterr().out.count("note: tolerates") == 2
    assert run(["trace", str(path), "--profile=strict"]) == 1
