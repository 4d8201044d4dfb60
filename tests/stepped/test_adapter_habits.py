"""A thread that applies, servers that shut down, and ids that are never used again."""

from contextlib import closing
from dataclasses import replace

import pytest

from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.simulator.run import Run, RunMove
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.core import COMMAND
from model_check.stepped.schedules.writer import schedule_text
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.setup import AdapterSetup
from raft_ref import ChangeRequest, ClientRequest, ElectionTimeout, Members
from spec.observation.observed_step import ShutDown
from tests.support.observed_steps import LEADER, A, append, server, success
from tests.support.schedules import played
from tests.support.step_histories import violations

REMOVED = "timeout 1; settle; request 1; settle; change 1 voters 2 3; settle; "


def on(mutant: str, steps: str):
    return played("\n".join([f"option mutant={mutant}", *steps.split("; ")]), COMMAND)


def test_a_thread_applies_when_the_schedule_says_so() -> None:
    steps = "timeout 1; settle; request 1; deliver 1 -> 2; deliver 2 -> 1"
    waiting = on("applies-in-next-step", f"manual applies; {steps}; apply 1; apply 1")
    assert waiting.verdict == "played"
    *_, committed, applied = (each.outcome.state for each in waiting.replay.run.moments)
    assert (committed.commit_index, committed.backlog, applied.backlog) == (1, 1, 0)
    setup = waiting.replay.setup
    assert "manual applies" in schedule_text(setup, waiting.replay.run)
    assert on("applies-in-next-step", steps).replay.run.moments == waiting.replay.run.moments


def test_a_removed_server_shuts_down_and_is_not_added_again() -> None:
    steps = "timeout 2; settle; request 2; settle; change 2 voters 1 2 3"
    found = on("removed-server-shuts-down", REMOVED + steps)
    assert (found.verdict, found.replay.findings) == ("inconclusive", ())
    assert "ids must be unique" in found.reason
    states = {each.node: each.outcome.state for each in found.replay.run.moments}
    assert isinstance(states[1].role, ShutDown)


@pytest.mark.parametrize("is_down", [False, True])
def test_only_a_running_server_owes_an_answer(is_down: bool) -> None:
    state = replace(server(2), role=ShutDown()) if is_down else server(2)
    found = violations((state, append(term=1)), Bounds(pre_vote=True).checker)
    assert [each.rule.id for each in found] == ([] if is_down else ["REJOIN"])


@pytest.mark.parametrize(("acknowledged", "broken"), [(1, []), (0, ["COMMIT-QUORUM"])])
def test_a_leader_may_commit_as_it_shuts_down(acknowledged: int, broken: list[str]) -> None:
    leader = server(vote=1, role=LEADER, log=(A,))
    stopped = replace(leader, role=ShutDown(), commit_index=1)
    found = violations((leader, success(acknowledged), stopped), Bounds().checker)
    assert [each.rule.id for each in found] == broken


@pytest.mark.parametrize("option", ["mutant=removed-server-shuts-down", "membership=single"])
def test_guided_runs_add_a_removed_server_only_if_they_may(option: str) -> None:
    name, value = option.split("=")
    adapter = Adapter(command=COMMAND, servers=3, options=((name, value),), step_timeout=60)
    setup = AdapterSetup(adapter=adapter, space=Setup(bounds=Bounds(membership="single")))
    with closing(AdapterServers(setup)) as servers:
        run = Run(servers)
        removal = ChangeRequest(Members.all_voting({1, 2}))
        for event in (ElectionTimeout(), ClientRequest("v1"), removal):
            run.take(RunMove(1, event))
            while run.pending:
                run.take(RunMove(run.pending[0].link[1], None, run.pending[0]))
        again = [*run.moves_for(1, ChangeRequest(Members.all_voting({1, 2, 3})))]
        assert bool(again) == (name != "mutant")
        assert [*run.moves_for(1, ChangeRequest(Members.all_voting({1})))]
