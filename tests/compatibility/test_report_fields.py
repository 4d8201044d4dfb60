"""No field of a report goes, and those that only earlier releases had are written."""

import json
from functools import cache

import pytest
from jsonschema import Draft202012Validator

from model_check.cli.main import run
from model_check.compat.files.report_fields import add_deprecated_fields
from spec import formats
from tests.compatibility.record_files import RELEASES, opened
from tests.compatibility.report_fields import fields_in, from_text
from tests.compatibility.stored_files import COMMITS
from tests.regenerate.schemas import DIRECTORY

NOW_PLANS = {"check ladder": "check", "conform ladder": "conform --schedules"}
"""Each is written by a command line that wrote another report in d06e224."""

RENAMED_IN_2B9D725 = {
    ("prove", "$.obligations[]", "kind=splitting"),
    ("rules", "$.rules[].necessity", "need=hygiene"),
}
"""A field has one value, and that of 2b9d725 is released, too."""


@cache
def present():
    return fields_in(DIRECTORY)


def released(commit):
    return from_text((RELEASES / commit / "report_fields.txt").read_text())


@pytest.mark.expensive
@pytest.mark.parametrize("commit", COMMITS)
def test_no_field_or_value_has_gone(commit):
    assert released(commit) - present() == (RENAMED_IN_2B9D725 if commit == "d06e224" else set())


@pytest.mark.parametrize(("plan", "command"), NOW_PLANS.items())
def test_a_plan_has_the_fields_of_the_report_that_it_has_replaced(plan, command):
    before = {(plan, *rest) for name, *rest in released("d06e224") if name == command}
    assert before
    assert before - present() == set()


def valid_report(schema, line):
    _, report = opened(run, line.split())
    Draft202012Validator(formats.schema(schema)).validate(report)
    return report


def test_rules_says_proved_needless():
    report = valid_report("rules_report", "rules --id TERM-ADOPT --id VOTE-ONCE")
    found = {each["id"]: each["necessity"]["proved_needless"] for each in report["rules"]}
    assert found == {"TERM-ADOPT": True, "VOTE-ONCE": False}


@pytest.mark.expensive
def test_a_simulation_says_weather():
    line = "cluster simulate --runs 1 --nodes 1 --seconds 0.1"
    assert valid_report("simulation_report", line)["scale"]["weather"]["loss"] == 0.01


def test_a_trace_says_doubt(tmp_path):
    lines = [
        {"format": "raft-ref", "version": 1, "servers": [1], "unobserved": []},
        {"event": "start", "server": 1},
        {"event": "beyond", "server": 1, "feature": "magic"},
    ]
    (tmp_path / "trace").write_text("\n".join(map(json.dumps, lines)))
    report = valid_report("trace_report", f"trace {tmp_path / 'trace'}")
    assert (report["offence"], report["doubt"]["place"]["line"]) == (None, 3)


def test_a_malformed_trace_has_no_such_fields(tmp_path):
    (tmp_path / "trace").write_text("no trace")
    assert "offence" not in valid_report("trace_report", f"trace {tmp_path / 'trace'}")


def test_each_measurement_of_a_cluster_is_ours():
    report = {"command": "bench cluster", "measurements": [{"clients": 1}, {"clients": 20}]}
    add_deprecated_fields(report)
    assert report["measurements"][1] == {"clients": 20, "system": "raft-ref", "times_ours": 1}
