"""A change of batch sizes does not make an old bug new, and hides no new bug."""

from dataclasses import replace

import pytest

from model_check.findings.settings import SettingValue
from model_check.simulator.against import nearby
from raft_ref import AppendEntries, HeartbeatTimeout
from tests.support.changed_servers import build, evidence_between, failing, gets, lazy, sending
from tests.support.run_scripts import S1, S1_IS_ELECTED, S2, deliver, heartbeat, request

S1_SENDS_A_BATCH = *S1_IS_ELECTED, request(S1), request(S1), request(S1), heartbeat(S1)


def batching(limit):
    def filled(sent, log):
        if not isinstance(sent, AppendEntries):
            return sent
        return replace(sent, entries=tuple(log.entries)[sent.prev_log_index :][:limit])

    return lambda stepped, step: sending(
        stepped, *(filled(sent, step.after.log) for sent in stepped.messages)
    )


BUG = failing(lambda step: gets(AppendEntries)(step) and len(step.event.message.entries) == 2)


def configurable(edits, **numbers):
    """Return a build with these settings, from which ``edits`` makes its edits."""
    servers = build(lazy, *edits(**numbers))
    servers.settings = [
        SettingValue(name, str(it), str(it), (str(it),)) for name, it in numbers.items()
    ]
    servers.with_settings = lambda settings: configurable(
        edits, **{it.option: int(it.values[0]) for it in settings}
    )
    return servers


def limited(size, other):
    return [batching(max(1, size // 10)), BUG]


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("edits", "size", "evidence"),
    [
        pytest.param(limited, 640, ["similar run"], id="smaller batches"),
        pytest.param(limited, 10, ["similar run"], id="larger batches"),
        pytest.param(
            lambda **_: [batching(9), BUG], 640, ["presumed"], id="no limit, but a shorter run"
        ),
        pytest.param(lambda size, other: [batching(size)], 64, [], id="a new bug"),
        pytest.param(lambda **_: [batching(1), BUG], 1, [], id="out of the base's reach"),
        pytest.param(
            lambda size, other: [batching(size), failing(lambda _: other == 1)],
            64,
            [],
            id="the same crash with a setting that limits no batch",
        ),
    ],
)
def test_a_bug_at_the_end_of_a_batch(edits, size, evidence, monkeypatch):
    monkeypatch.setattr(nearby, "MOST_TRIES", 1)
    base, changed = configurable(edits, other=5, size=size), build(lazy, batching(2), BUG)
    assert evidence_between([*S1_SENDS_A_BATCH, deliver(S1, S2)], base, changed) == evidence


def crashing(limit, when, words="panic"):
    """Return the edits of a leader that crashes if ``when(batch size, log length)`` holds."""

    def is_bad(step):
        entries = step.after.log.last_index
        return gets(HeartbeatTimeout)(step) and when(min(limit, entries), entries)

    return [batching(limit), failing(is_bad, words)]


def two(sent, _):
    return sent == 2


def not_all(sent, entries):
    return sent < entries


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("base", "size", "bug", "evidence"),
    [
        pytest.param(lambda size: crashing(size, two), 64, two, ["similar run"], id="smaller"),
        pytest.param(lambda size: crashing(size, two), 1, two, ["similar run"], id="larger"),
        pytest.param(lambda size: crashing(64, two), 1, two, ["presumed"], id="a constant"),
        pytest.param(lambda size: crashing(64, not_all), 1, not_all, ["presumed"], id="overfilled"),
        pytest.param(lambda size: [batching(size)], 64, two, [], id="a new crash"),
        pytest.param(lambda size: crashing(size, two, "other"), 64, not_all, [], id="other words"),
        pytest.param(lambda size: crashing(1, two), 1, two, [], id="out of the base's reach"),
        pytest.param(
            lambda size: crashing(9, lambda *_: size == 1), 64, two, [], id="no limit of a batch"
        ),
    ],
)
def test_a_crash_in_the_step_that_makes_the_batch(base, size, bug, evidence, monkeypatch):
    monkeypatch.setattr(nearby, "LITERAL_TRIES", 1)
    builds = configurable(base, size=size), build(lazy, *crashing(2, bug))
    assert evidence_between(S1_SENDS_A_BATCH, *builds) == evidence


def test_a_limit_that_counts_differently_makes_no_crash_new(monkeypatch):
    monkeypatch.setattr(nearby, "LITERAL_TRIES", 1)
    base = configurable(lambda size: crashing(size, not_all), size=4)
    changed = configurable(lambda size: crashing(size // 2, not_all), size=4)
    assert evidence_between(S1_SENDS_A_BATCH, base, changed) == ["similar run"]
