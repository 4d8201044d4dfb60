"""The healing phase of a library whose snapshot does not name a new member."""

import pytest

from model_check.simulator.healing import exemptions
from model_check.simulator.healing.phase import heal
from raft_ref import Compact
from tests.support.healing_runs import ALL, START, change, played
from tests.support.simulated_servers import core

pytestmark = pytest.mark.expensive

REFUSING = """
from raft_ref import AppendEntries, InstallSnapshot, step as core
from dataclasses import replace

def step(config, state, event):
    request, done = getattr(event, "message", None), core(config, state, event)
    if isinstance(request, InstallSnapshot) and request.destination not in request.members.servers:
        return replace(done, state=state, outputs=())
    if isinstance(request, AppendEntries) and request.destination == 3:
        return replace(done, outputs=()) if done.state.log.last_index == 1 else done
    return done
"""
"""S3 ignores a snapshot that does not name it, and does not acknowledge its first entry."""


def test_a_member_may_refuse_such_a_snapshot_although_it_holds_the_entries(monkeypatch, tmp_path):
    (tmp_path / "refusing.py").write_text(REFUSING)
    monkeypatch.syspath_prepend(tmp_path)
    features = ["snapshots", "single_server_changes"]
    servers = core(features, required=True, core="refusing:step", servers=3, voters=2)
    servers.is_white_box = False
    joins = (1, change([1, 2], learners=[3]), ALL)
    run = played(servers, *START, joins, (1, Compact(1), ()))
    assert run.states[2].log.last_index == 1
    healing = heal(run)
    assert (healing.stall, healing.undecided) == (None, None)
    assert healing.run.states[2].log.snapshot_index == 2
    servers.events -= {Compact}
    healing = heal(run)
    assert (healing.stall, healing.undecided) == (None, exemptions.OLD_SNAPSHOT)


GIVING_UP = (
    REFUSING
    + """
refusing = step
def step(config, state, event):
    done = refusing(config, state, event)
    is_late = lambda output: getattr(getattr(output, "message", None), "last_included_index", 0) > 1
    return replace(done, outputs=tuple(each for each in done.outputs if not is_late(each)))
"""
)
"""Besides, the leader never sends its newer snapshot."""


def test_an_old_snapshot_excuses_no_leader_that_has_a_newer_snapshot(monkeypatch, tmp_path):
    (tmp_path / "giving_up.py").write_text(GIVING_UP)
    monkeypatch.syspath_prepend(tmp_path)
    features = ["snapshots", "single_server_changes"]
    servers = core(features, required=True, core="giving_up:step", servers=3, voters=2)
    servers.is_white_box = False
    run = played(servers, *START, (1, change([1, 2], learners=[3]), ALL), (1, Compact(1), ()))
    assert heal(run).undecided == exemptions.OLD_SNAPSHOT
    servers.resends_snapshots = True
    assert heal(run).stall.key == "not-caught-up"
