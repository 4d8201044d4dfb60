"""The plan of a project or adapter that declares a ``quick_share``."""

import sys
from dataclasses import replace

import pytest
from msgspec import structs

from model_check.building.session import BuildSession
from model_check.building.target import CommandTarget
from model_check.conform.answer.stepped.plan import plan_summary
from model_check.plan.adapter.subject import adapter_subject
from model_check.plan.plan import plan_of
from model_check.plan.search import GuidedRuns, PlayedSchedules, SceneRuns, SimulatedRuns, strata_of
from model_check.plan.shares import shortened
from model_check.plan.verdict import PlanResult
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import Deadline
from tests.support.paths import PEERS

WHOLE = plan_of("adapter", "quick", frozenset())


def guided_steps(searches):
    return sum(search.steps for search in searches if isinstance(search, GuidedRuns))


@pytest.mark.parametrize("share", [0.1, 0.25, 0.5, 0.9])
def test_every_search_stays_and_the_guided_ones_take_the_share(share):
    short = shortened(WHOLE, share)
    assert guided_steps(short) / guided_steps(WHOLE) == pytest.approx(share, rel=0.2)
    for whole, search in zip(WHOLE, short, strict=True):
        assert (search.name, search.bounds) == (whole.name, whole.bounds)
        assert search.is_resized == (search != whole)  # so no detection is claimed for it
        assert (search == whole) == isinstance(search, PlayedSchedules | SceneRuns)
        assert [it.size for it in strata_of(search)] == [it.size for it in strata_of(whole)]
        assert all(stratum.steps > stratum.size for stratum in strata_of(search))


def test_the_least_share_leaves_a_step_for_every_search():
    assert all(getattr(search, "steps", 1) >= 1 for search in shortened(WHOLE, 1e-9))


def test_simulations_are_shortened_too():
    whole = plan_of("adapter", "quick", frozenset(), simulates=True)
    seconds = [
        sum(it.simulation_seconds for it in plan if isinstance(it, SimulatedRuns))
        for plan in (whole, shortened(whole, 0.25), shortened(whole, 1))
    ]
    assert 0 < 4 * seconds[1] <= seconds[0] == seconds[2]


@pytest.mark.expensive
@pytest.mark.usefixtures("shared_self_tests")
@pytest.mark.parametrize(
    ("of_adapter", "of_project", "steps", "said"),
    [
        (1, None, 42_000, None),
        (0.25, None, 10_500, "only 25 % of the usual random steps"),
        (0.5, 0.25, 10_500, "only 25 % of the usual random steps"),
        (0.25, 1, 42_000, None),
    ],
)
def test_the_project_overrules_the_adapter_and_a_pass_names_the_share(
    of_adapter, of_project, steps, said
):
    command = sys.executable, str(PEERS / "toy/adapter.py")
    adapter = Adapter(command=command, servers=3, step_timeout=60)
    setup = AdapterSetup(adapter=adapter, space=Setup(bounds=Bounds(), rules=True))
    target = replace(CommandTarget.of(command), quick_share=of_project)
    with adapter_subject(setup, Deadline()) as subject, BuildSession() as session:
        standard = subject.plan("standard")
        subject.init = structs.replace(subject.init, quick_share=of_adapter)
        subject.given = replace(subject.given, adapter=target.adapter(adapter, session))
    assert guided_steps(subject.plan("quick")) == steps
    assert subject.plan("standard") == standard
    for depth, expected in ("quick", said), ("standard", None):
        result = PlanResult(subject=subject, planned=subject.plan(depth), depth=depth)
        limits = plan_summary(result, subject).caveats
        assert (
            next((text.partition(";")[0] for _, text in limits if "quick_share" in text), None)
            == expected
        )
