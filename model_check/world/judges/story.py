"""Selects the few events of a simulated run that a user needs in order to understand a finding.

A run in the *world*, the Go program that simulates a cluster, notes thousands of events. The
*story* keeps the faults, elections and commands that lead to the violation, in the order of time.
An *item* is a fault or a client's call from the run's schedule.

A *decisive* event has priority when the story is cut for display. A finding's *moments* are the
events that prove it, and its *harm* is the worse violation that follows it. A *load* is a burst of
writes.
"""

import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import groupby, pairwise
from typing import Literal, NamedTuple

from model_check.kernel.monitor import TOTALITY
from model_check.world.judges.messages import UNELECTED
from model_check.world.judges.notes import (
    CHANGES,
    CHOICES,
    COMMANDS,
    AimNote,
    EventNote,
    ItemNote,
    LossNote,
    Note,
    RunSchedule,
    WorldNote,
    notes_of,
)
from model_check.world.judges.remarks import state_changes
from model_check.world.sources import Moment, RunFinding

type EventKind = Literal["command", "ending", "state", "election", "fault", "evidence", "violation"]
"""The part that an event has in a story. An ``ending`` is that of a fault, which has named its
length already."""
_CRASHING = frozenset({"kill", "power", "torn-record"})
"""The kinds of items that may interrupt a step on a file, or lose data."""
_CRASHES = _CRASHING | {"bad-record", "stop"}
_OF_OUTAGE = _CRASHES | {"unsynced", "loss", "exit", "restart", "first-state"}
"""The events from a server's crash until it works again."""
_CALLS = COMMANDS - {"load"} | {"call"}
_DISK_FAULTS = frozenset({"disk-error", "damage", "loss"})
_MOST_DISK_FAULTS = 3
_BARRIERS = frozenset({"partition", "cut", "hold"})
_PROBE = re.compile(r"\bz\b")
"""Matches the key of the commands that test the recovery."""
_MOST_PROBES = 3
_MOST_ELECTIONS = 5
_MOST_CHANGES = 3
"""The most test commands, elections in a row, and decisive changes of members in a story."""
_RECENT = 100
"""The time in milliseconds within which a call may have led to a crash."""
_OF_LOAD = re.compile(r"\b[ku]\d+\b")
"""Matches the keys of a load, whose item stands for all its commands."""
VALUE = re.compile(r"\bv\d{4,}\b")
"""Matches the value of a client's write."""


class StoryEvent(NamedTuple):
    """An event with its time in milliseconds."""

    time: float
    kind: EventKind
    text: str
    violates: str = ""
    is_decisive: bool = False
    leader: int | None = None
    """The winner of an election."""
    line: float = 0
    """The number of lines of the wire before it, which orders the events of an instant."""
    crashed: int | None = None
    """The server of a crash or of a loss."""
    files: tuple[str, ...] = ()
    """The files on which a crash has interrupted a step, or of which it has taken changes."""
    losses: tuple[str, ...] = ()
    """The unsynced changes that it has taken, in words."""
    what: str = ""
    """The kind of its item, of its `EventMeaning` or of its `StateChange`."""
    server: int | None = None
    """The server at which it happens."""
    member: int | None = None
    """The server that is added or removed."""
    key: str = ""
    """The key of an item's command, or the name of an operator's call."""


def time_text(milliseconds: float) -> str:
    """Return a time of a run.

    >>> time_text(1234.567)
    '1.235 s'
    """
    return f"{milliseconds / 1000:.3f} s"


def events_of(notes: Sequence[Note], elections: Iterable[Moment]) -> Iterator[StoryEvent]:
    """Yield all faults, commands, states and ``elections``."""
    needs_no_sync = any(not it.allows_power_losses for it in notes_of(WorldNote, notes))
    # If the adapter rules out power losses, it does not matter what a server had not synced.
    untold = {"allocation", "unsynced"} if needs_no_sync else {"allocation"}
    for changed, what, text in state_changes(notes):
        yield StoryEvent(
            changed.t, "state", text, line=changed.line, what=what, server=changed.server
        )
    # The story chooses among the losses of a crash, so it needs them one by one.
    lossy = {(it.t, it.server) for it in notes_of(LossNote, notes)}
    for note, following in pairwise([*notes, None]):
        if type(note) is ItemNote and not note.skipped:
            yield _item_event(note, following if type(following) is AimNote else None)
        elif type(note) is LossNote:
            yield _loss_event(note)
        elif type(note) is EventNote and note.text:
            sums_up_losses = note.what.kind == "loss" and (note.t, note.server) in lossy
            if not (sums_up_losses or note.what.kind in untold):
                yield _noted_event(note)
    yield from (
        StoryEvent(it.time, "election", it.text, leader=it.server, line=it.line) for it in elections
    )


def early_ending(schedule: RunSchedule) -> list[StoryEvent]:
    """Return the end of the faults, if it cuts short a barrier, whose text names its full length.

    >>> partition = {"kind": "partition", "at": 0, "lasts": 5_000_000}
    >>> [(it.time, it.text) for it in early_ending(RunSchedule(2_000_000, (partition,)))]
    [(2.0, 'the fault-free phase begins, so packets pass again')]
    >>> early_ending(RunSchedule(6_000_000, (partition,)))
    []
    """
    barriers = (it for it in schedule.items if it["kind"] in _BARRIERS)
    if not any(it["at"] < schedule.end < it["at"] + it.get("lasts", 0) for it in barriers):
        return []
    text = "the fault-free phase begins, so packets pass again"
    return [StoryEvent(schedule.end / 1e6, "fault", text, what="fault-ends")]


def _loss_event(loss: LossNote) -> StoryEvent:
    return StoryEvent(
        loss.t,
        "fault",
        f"server {loss.server} loses {loss.text}",
        line=loss.line,
        crashed=loss.server,
        files=(loss.file,),
        losses=(loss.text,),
        what="loss",
        server=loss.server,
    )


def _noted_event(note: EventNote) -> StoryEvent:
    what = note.what.kind
    kind: EventKind = "fault"
    if what == "answer" or what in COMMANDS:
        kind = "command"
    elif what == "fault-ends":
        kind = "ending"
    return StoryEvent(
        note.t,
        kind,
        note.text,
        line=note.line,
        what=what,
        server=note.server,
        member=note.what.member,
    )


def _item_event(item: ItemNote, aim: AimNote | None) -> StoryEvent:
    if item.kind in CHOICES:
        return StoryEvent(item.t, "evidence", item.text, line=item.line, what=item.kind)
    event = StoryEvent(
        item.t,
        "command" if item.kind in COMMANDS else "fault",
        item.text,
        what=item.kind,
        server=item.servers[0] if item.servers else None,
        member=item.member if item.kind in CHANGES else None,
        key=item.key,
    )
    if aim and aim.text:
        event = event._replace(text=f"{item.text} when it {aim.text}", files=(aim.file,))
    is_crash = item.kind in _CRASHING and item.servers
    return event._replace(line=item.line, crashed=item.servers[0] if is_crash else None)


def story_of(
    finding: RunFinding, events: Sequence[StoryEvent], needed: Collection[LossNote] = ()
) -> list[StoryEvent]:
    """Return the events up to ``finding`` and its consequence, with the evidence of both.

    A command counts as evidence if the findings name its value. Of the losses of unsynced data, the
    story has only the ``needed`` ones, each as a part of its crash.
    """
    events = [*_with_losses(events, needed)]
    told = [finding, *filter(None, [finding.harm])]
    end = max(each.time for each in told)
    texts = {moment.text for each in told for moment in each.moments}
    values = {value for text in texts for value in VALUE.findall(text)}
    story = [
        event._replace(kind="evidence") if values & {*VALUE.findall(event.text)} else event
        for event in sorted(events, key=_order)
        if event.time <= end and event.text not in texts and not _repeats(event, finding)
    ]
    # Thin the story out: no single writes of a load, and only each server's last change of a kind.
    story = [it for it in story if it.kind != "command" or not _OF_LOAD.search(it.text)]
    last_states = {(it.server, it.what): it for it in story if it.kind == "state"}.values()
    story = [it for it in story if it.kind != "state" or it in last_states]
    story = _with_last_changes(_with_last_elections([*_folded(story)], told))
    if finding.rule == TOTALITY:  # a server has crashed by itself
        story = _with_last_call(story, finding)
    probes = [event for event in story if event.kind == "command" and _PROBE.search(event.text)]
    story = [event for event in story if event not in probes[_MOST_PROBES:]]
    for server in {moment.server for each in told for moment in each.moments}:
        story = _with_last_crash(story, server)
    story = _with_last_disk_faults(story)
    shown = set[tuple[float, str]]()  # a finding and its harm may have the same evidence
    for each in told:
        *earlier, last = each.moments
        earlier = [it for it in earlier if (it.time, it.text) not in shown]
        shown.update((it.time, it.text) for it in earlier)
        # A message comes before the notes that count its line.
        early = 0.5 * (each.judge == "wire")
        for it in earlier:
            event = StoryEvent(it.time, "evidence", it.text, is_decisive=True, line=it.line - early)
            story.append(event)
        story.append(
            StoryEvent(last.time, "violation", last.text, each.rule, line=last.line - early)
        )
    # Evidence keeps its place within an instant, in which a read may follow an acknowledgement.
    places = {(it.time, it.text): place for place, it in enumerate(events)}
    story.sort(key=lambda it: (_order(it), places.get((it.time, it.text), len(events))))
    return [*dict.fromkeys(story)]


def _with_losses(
    events: Sequence[StoryEvent], needed: Collection[LossNote]
) -> Iterator[StoryEvent]:
    """Yield ``events``, in which each crash has its ``needed`` losses, and no other is left."""
    told = {(it.t, it.server, it.text) for it in needed}
    losses = [it for it in events if it.losses and (it.time, it.crashed, *it.losses) in told]
    others = [it for it in events if not it.losses]
    for event in others:
        own = [it for it in losses if (it.time, it.crashed) == (event.time, event.crashed)]
        losses = [it for it in losses if it not in own]
        lost = [it.losses[0] for it in own]
        files = (it.files[0] for it in own)
        text = f"{event.text}, and loses {' and '.join(lost)}" if own else event.text
        yield event._replace(text=text, files=(*event.files, *files), losses=(*lost,))
    yield from losses  # a server that stops after an error of its disk has no item


def _order(event: StoryEvent) -> tuple[float, float, bool]:
    """Return the sort key of an event. The faults of an instant are aimed at its election."""
    return event.time, event.line, event.kind != "election"


def _folded(story: Iterable[StoryEvent]) -> Iterator[StoryEvent]:
    """Yield ``story`` with one event for each long series of elections without a fault."""
    for is_quiet, stretch in groupby(story, lambda it: it.kind in ("election", "command")):
        events = [*stretch]
        elections = [it for it in events if it.kind == "election"]
        if is_quiet and len(elections) > _MOST_ELECTIONS:
            first, *left_out, last = elections[1:]
            more = first._replace(
                text=f"{first.text}, and {len(left_out)} further elections follow"
            )
            events = [more if it == first else it for it in events if it not in left_out]
            events = [it._replace(is_decisive=True) if it in (more, last) else it for it in events]
        yield from events


def _with_last_changes(story: list[StoryEvent]) -> list[StoryEvent]:
    """Return ``story`` with the last changes of the members as decisive, by their last events."""
    last = {it.member: it for it in story if it.member is not None}
    decisive = sorted(last.values(), key=_order)[-_MOST_CHANGES:]
    return [it._replace(is_decisive=True) if it in decisive else it for it in story]


def _repeats(event: StoryEvent, finding: RunFinding) -> bool:
    """Return whether ``event`` is the request by which ``finding`` leads without an election."""
    is_same = (event.time, event.leader) == (finding.time, finding.server)
    return event.kind == "election" and finding.rule in UNELECTED and is_same


def _with_last_elections(story: list[StoryEvent], told: Sequence[RunFinding]) -> list[StoryEvent]:
    """Return ``story`` with these elections as decisive: the last two before each violation, and
    the last one that its server has won. Who leads explains nearly every finding."""
    decisive: list[StoryEvent] = []
    for each in told:
        elections = [it for it in story if it.kind == "election" and it.time <= each.time]
        decisive += elections[-2:] + [it for it in elections if it.leader == each.server][-1:]
    return [it._replace(is_decisive=True) if it in decisive else it for it in story]


def _with_last_call(story: list[StoryEvent], crash: RunFinding) -> list[StoryEvent]:
    """Return ``story`` with the last call at a crashed server as evidence, if it is recent."""
    calls = [it for it in story if it.server == crash.server and it.what in _CALLS]
    recent = [it for it in calls[-1:] if crash.time - it.time < _RECENT and it.kind == "command"]
    return [it._replace(kind="evidence") if it in recent else it for it in story]


def _with_last_disk_faults(story: list[StoryEvent]) -> list[StoryEvent]:
    """Return ``story`` with its last errors, damage and losses of data as evidence."""
    last = [it for it in story if it.what in _DISK_FAULTS][-_MOST_DISK_FAULTS:]
    return [it._replace(kind="evidence", is_decisive=True) if it in last else it for it in story]


def _with_last_crash(story: list[StoryEvent], server: int | None) -> list[StoryEvent]:
    """Return ``story`` with the last crash of ``server`` as decisive, and without the further
    attempts to start it after that crash."""
    outage = (it for it in story if it.server == server and it.what in _OF_OUTAGE)
    own = [it for it in outage if it.kind in ("fault", "state")]
    crashes = [at for at, event in enumerate(own) if event.what in _CRASHES]
    since = own[crashes[-1] :] if crashes else own
    kept = {it.what: it for it in reversed(since)}.values()  # the first event of each kind
    story = [it for it in story if it in kept or it.files or it not in since]
    return [it._replace(is_decisive=True) if it in kept else it for it in story]
