"""The settings of a finding in a library with threads are reduced towards the defaults."""

from dataclasses import replace
from random import Random

import pytest

from model_check.findings.settings import SettingValue
from model_check.findings.signature import Signature
from model_check.world.reduce import with_fewer_settings
from model_check.world.runs import HarnessRun, RefusedSettings
from model_check.world.sources import RunFinding
from model_check.world.tally import SimilarViolations

ALL = dict.fromkeys("abcdefgh", "on")
FINDING = RunFinding(
    signature=Signature("COMMIT-STABLE", "key"),
    judge="harness",
    line=1,
    summary="",
    evidence=None,
)


def reduced(findings_of, pinned=()):
    def make_run(seed, options):
        return HarnessRun(
            seed=seed,
            findings=findings_of(seed, options),
            inconclusive_reason="",
            reached={},
            files={},
            unusual=frozenset({"race"}),
            settings=[SettingValue(name, "", "off", (options.get(name, "off"),)) for name in ALL],
        )

    run = make_run(0, ALL)
    cause = SimilarViolations(
        run=run,
        finding=run.findings[0],
        run_bits=1,
        needs=frozenset(),
        common_settings=frozenset(ALL),
    )
    last = with_fewer_settings(cause, dict(pinned), make_run, 100)
    return "".join(sorted(last.run.changed_options))


@pytest.mark.parametrize("needed", ["", "c", "bg"])
def test_only_the_needed_settings_stay_although_most_runs_lack_the_finding(needed):
    def findings_of(seed, options):
        is_lucky = options == ALL or Random(f"{seed}{options}").random() < 0.3  # noqa: S311
        return [FINDING] * (is_lucky and {*needed} <= {*options})

    assert reduced(findings_of) == needed


def test_a_setting_stays_if_the_harm_needs_it():
    harmful = replace(FINDING, consequence=("LeaderCompleteness", 2))
    assert reduced(lambda _, options: [harmful if "d" in options else FINDING]) == "d"


def test_the_same_finding_after_a_race_is_another_cause():
    raced = replace(FINDING, signature=replace(FINDING.signature, needs=frozenset({"race"})))
    assert reduced(lambda _, options: [FINDING if "e" in options else raced]) == "e"


def test_pinned_settings_stay_with_those_that_they_require():
    def findings_of(_, options):
        if "b" not in options:
            raise RefusedSettings("a needs b")
        return [FINDING]

    assert reduced(findings_of, {"a": "on"}) == "ab"
