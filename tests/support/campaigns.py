"""Adapters and small campaigns of played runs."""

import json
import sys

from model_check.conform.report.single_search import campaign_report
from model_check.encoding.messages import AdapterMessage
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.setup import NetworkName
from model_check.stepped.play.campaign import Campaign, run_campaign
from model_check.stepped.play.selection import JOB, RunSelection, ScheduleKind
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.setup import AdapterSetup
from tests.support.explorations import valid
from tests.support.paths import TESTS
from tests.support.untested import REPORTS

TOY = (sys.executable, str(TESTS / "peers/toy/adapter.py"))
REFERENCE = (sys.executable, str(TESTS / "peers/reference/adapter.py"))


def setup(
    command: tuple[str, ...], network: NetworkName = "replayable", **options: str
) -> AdapterSetup:
    adapter = Adapter(command=command, servers=3, options=tuple(options.items()), step_timeout=60)
    space = Setup(bounds=Bounds(), network=network, max_in_flight=9, rules=True)
    return AdapterSetup(adapter=adapter, space=space, allow_untested=REPORTS)


def play_runs(
    command: tuple[str, ...],
    *kinds: ScheduleKind,
    walks: int = JOB,
    network: NetworkName = "replayable",
    **options: str,
) -> Campaign:
    plan = RunSelection(kinds=kinds, walks=walks, workers=1)
    campaign = run_campaign(setup(command, network, **options), plan)
    assert valid(campaign_report(campaign))
    return campaign


def sent(kind: str, fields: dict[str, object], payload: str = "") -> AdapterMessage:
    return AdapterMessage(1, 2, kind, json.dumps(fields), payload)


def ballot(*, granted: bool, payload: str = "") -> AdapterMessage:
    return sent("RequestVoteReply", {"term": 2, "vote_granted": granted}, payload)
