"""Random schedules of leaders that are cut off in the middle of their work.

Runs of the core name single messages, which an implementation with pre-votes, no-ops and batches
may never send, above all on ordered links. These schedules name only links, so every line can be
played, and logs soon diverge.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import closing
from dataclasses import replace
from itertools import permutations, product
from random import Random
from typing import NamedTuple

from model_check.kernel.deadline import Deadline
from model_check.kernel.shortening import by_halves, omitting, shorten
from model_check.oracle.adapter.declarations import EVENT_TYPES
from model_check.oracle.coverage import Coverage
from model_check.oracle.foreign.failures import is_known
from model_check.oracle.foreign.finding import Finding
from model_check.oracle.play.generators.membership import random_members
from model_check.oracle.play.player import Player
from model_check.oracle.play.shortening import minimal_finding
from model_check.oracle.schedules.interpreter import play_on
from model_check.oracle.schedules.parser import parse_text_schedule
from model_check.oracle.schedules.steps import TextSchedule
from model_check.oracle.schedules.writer import cluster_settings, members_words
from model_check.oracle.setup import ForeignSetup
from model_check.raft.check import Setup
from raft_ref.features import events_of

EPISODES = 12


def random_schedule(space: Setup, seed: int, unsupported: Collection[str] = ()) -> TextSchedule:
    """A schedule for the servers and network of ``space``, without the events that
    are ``unsupported``."""
    choices = Random(seed)  # noqa: S311 - no secret
    steps = (line for _ in range(EPISODES) for line in _episode(space, choices, unsupported))
    return parse_text_schedule("\n".join([*cluster_settings(space), *steps]))


def _episode(space: Setup, choices: Random, unsupported: Collection[str]) -> Iterator[str]:
    """A server stands for election, and talks to a bare majority for a while."""
    servers = range(1, space.bounds.servers + 1)
    leader, *others = choices.sample(servers, len(servers) // 2 + 1)
    yield from _ends_of_contact(space, others, unsupported)
    yield f"timeout {leader}"
    for turn in range(choices.randint(2, 8)):
        for other in others:
            source, to = (other, leader) if turn % 2 else (leader, other)
            yield f"deliver all {source} -> {to}"
    if choices.random() < 0.5 and "propose" not in unsupported:
        yield f"request {leader}"
    if space.bounds.membership != "none" and "change" not in unsupported:
        yield from _changes(space, choices, leader, unsupported)
    yield from _snapshots_and_reads(space, choices, unsupported)
    for source, to in permutations(servers, 2):
        if choices.random() < 0.8 and space.loss:
            yield f"lose all {source} -> {to}"
    if choices.random() < 0.4:
        if "heartbeat_timeout" not in unsupported:
            yield f"heartbeat {leader}"
        yield "settle"


def _changes(
    space: Setup, choices: Random, leader: int, unsupported: Collection[str]
) -> Iterator[str]:
    """Changes that reach any servers, since a bare majority of all may not be a quorum."""
    servers = range(1, space.bounds.servers + 1)
    for _ in range(choices.randint(0, 3)):
        if choices.random() < 0.7:
            reached = (each for each in servers if each == leader or choices.random() < 0.8)
            yield from () if "propose" in unsupported else [f"request {leader}"]
            yield f"settle {' '.join(map(str, reached))}"
        goal = random_members(servers, choices, fewest=2)
        yield f"change {leader} towards {members_words(goal)}"


def _snapshots_and_reads(
    space: Setup, choices: Random, unsupported: Collection[str]
) -> Iterator[str]:
    """At any server, so also at new and at deposed leaders."""
    is_on = {"compact": space.bounds.snapshots, "read": space.bounds.reads != "none"}
    for word, server in product(is_on, range(1, space.bounds.servers + 1)):
        if is_on[word] and word not in unsupported and choices.random() < 0.5:
            yield f"{word} {server}"


def _ends_of_contact(
    space: Setup, voters: list[int], unsupported: Collection[str]
) -> Iterator[str]:
    """The timers without which a sticky server would ignore the candidate."""
    for voter in voters:
        if space.bounds.check_quorum and "quorum_check" not in unsupported:
            yield f"quorum-check {voter} x2"
        if "contact_lost" in {*events_of(space.bounds.features)}.difference(unsupported):
            yield f"contact-lost {voter}"


def play_random_schedules(
    setup: ForeignSetup, count: int, deadline: Deadline
) -> tuple[Coverage, Finding | None]:
    """Play ``count`` schedules up to a finding, shorten that, and confirm it on a new process.

    Raises:
        AdapterFailed: if the adapter is at fault.
        OutOfTime: if the deadline passes before anything is found.
    """
    coverage = Coverage()
    with closing(Player(setup.adapter, setup.space, setup.profile)) as player:
        setup = setup.declaring(player.reader.init.features)
        unsupported = EVENT_TYPES.keys() - player.reader.init.provided
        for seed in range(count):
            schedule = random_schedule(setup.space, seed, unsupported)
            played = play_on(player, setup, schedule, deadline.check)
            coverage.add(played.coverage)
            for finding in played.replay.findings:
                if not is_known(finding.label, setup.space.ignored):
                    return coverage, _confirmed(player, setup, schedule, finding, deadline)
    return coverage, None


class _Violating(NamedTuple):
    schedule: TextSchedule
    finding: Finding


def _confirmed(
    player: Player, setup: ForeignSetup, schedule: TextSchedule, found: Finding, deadline: Deadline
) -> Finding:
    """``found`` with a shorter schedule, once a new process has repeated its run."""
    is_damaged = found.is_failure

    def without(longer: _Violating, places: Collection[int]) -> _Violating | None:
        nonlocal is_damaged
        if is_damaged:  # after a failed step, the process must not be used again
            return None
        rest = replace(longer.schedule, lines=[*omitting(longer.schedule.lines, places)])
        for each in play_on(player, setup, rest, deadline.check).replay.findings:
            is_damaged = each.is_failure
            if each.violation.property == found.violation.property:
                return _Violating(rest, each)
        return None

    _, finding = shorten(
        _Violating(schedule, found),
        without,
        by_halves,
        length=lambda each: len(each.schedule.lines),
        deadline=deadline,
    )
    if is_damaged:
        player.close()
    finding = minimal_finding(player, finding, deadline)
    with deadline.finishing():
        player.confirm(finding.run)
    return finding
