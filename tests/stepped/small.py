"""Settings that keep the tests of the oracle small. The slow tests run without any of it."""

from contextlib import contextmanager

import pytest

from model_check.raft.runs.stored import recorded_runs
from model_check.stepped.exploring import escalation, exploration
from model_check.stepped.play import campaign, selection
from model_check.stepped.protocol.cluster import Adapter
from tests.support import in_process
from tests.support.small_checks import shorten_checks

SAMPLE = (
    "vote-not-persisted",
    "entries-not-stored",
    "truncate-without-conflict",
    "conflict-keeps-old-entry",
    "vote-not-recorded",
)
"""The runs of these mutants together expose the bugs of the toys."""


@contextmanager
def small_oracle():
    """Adapters in Python run in this process, and ``--schedules mutants`` plays only `SAMPLE`.

    It includes `shorten_checks`. No broken rule is escalated; see `escalating`.
    """
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Adapter, "start", in_process.start)
        patch.setattr(selection, "recorded_runs", lambda: {n: recorded_runs()[n] for n in SAMPLE})
        shorten_checks(patch)
        for module in (campaign, exploration):
            patch.setattr(module, "escalation", lambda *_: None)
        yield


@contextmanager
def escalating():
    """Broken rules are escalated."""
    with pytest.MonkeyPatch.context() as patch:
        for module in (campaign, exploration):
            patch.setattr(module, "escalation", escalation.escalation)
        yield
