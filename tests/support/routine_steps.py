"""Compares the checking of routine steps with that by the rules."""

import json
import random
from dataclasses import replace
from itertools import product
from unittest.mock import patch

import msgspec

from model_check.trace import judge
from model_check.trace.candidates import StepContext
from model_check.trace.cluster_properties import ClusterProperties
from model_check.trace.delivery import Delivery
from model_check.trace.lookahead import Upcoming
from model_check.trace.monitor import TraceMonitor
from model_check.trace.native import reader
from model_check.trace.order import in_order_with_plain
from model_check.trace.routine.cluster import RoutineCluster
from model_check.trace.routine.steps import PlainAnswer, PlainEntry
from model_check.trace.routine.trunk import Trunk
from model_check.trace.single_steps import violated_property
from model_check.trace.steps import MessageArrival, TraceError
from raft_ref import Entry, Receive
from spec.monitor.profiles import PAPER
from spec.observation.shared_log import SharedLog
from tests.support.recorded_runs import Weather, first_state, placed, random_run
from tests.support.trace_writer import recorded

FEATURE_SETS = {
    "figure_2": (),
    "elections": ("noop", "pre_vote", "sticky", "check_quorum", "transfer"),
    "snapshots": ("snapshots",),
    "reads": ("read_index",),
    "leases": ("noop", "sticky", "check_quorum", "lease_reads"),
    "follower_reads": ("noop", "read_index", "follower_reads"),
    "hints": ("conflict_hints",),
    "joint": ("noop", "joint_consensus", "snapshots"),
    "on_apply": ("single_server_changes", "members_on_apply"),
}
MILD = Weather(restarts=2, elections=2)


def trace_with(features, steps, seed, servers=3, weather=MILD):
    run = random_run(servers, steps, seed, weather, **dict.fromkeys(features, True))
    declared = [each for each in features if each != "noop"]
    return list(recorded((first_state(servers, features),) * servers, run, features=declared))


def comparable(belief):
    return replace(belief, log=SharedLog(belief.log).plain)


def outcome(lines, profile=PAPER, *, by_rules_alone=False):
    """The steps that are read, the verdict, and all that the monitor then knows of the servers."""
    monitors = []

    def remembered(*arguments, **named):
        monitors.append(TraceMonitor(*arguments, **named))
        return monitors[0]

    is_plain = (lambda _: False) if by_rules_alone else reader.shows_everything
    with patch.object(reader, "shows_everything", is_plain):
        try:
            trace = reader.read(placed(lines))
        except TraceError as error:
            return str(error)
    with patch.object(judge, "TraceMonitor", remembered):
        found = judge.judge_trace(trace, profile)
    for server in monitors[0].servers:
        monitors[0].routine.hand_back(server)
    known = {
        server: ([*map(comparable, each.estimated.beliefs)], each.promises, each.is_certain)
        for server, each in monitors[0].servers.items()
    }
    read = [*trace.steps], trace.steps.times_shown, trace.reading, trace.claims
    return read, replace(found, trace=None), known


def altered_trace(lines, chance):
    """``lines`` with one value changed, or one line left out or repeated."""
    at = chance.randrange(len(lines) // 3, len(lines))
    if chance.random() < 0.2:
        return [*lines[:at], *[lines[at]] * chance.choice((0, 2)), *lines[at + 1 :]]
    line = json.loads(lines[at])
    holder, key = chance.choice([*_leaves(line)])
    value = holder[key]
    if isinstance(value, bool):
        holder[key] = not value
    else:
        holder[key] = "other" if key == "command" else value + chance.choice((-1, 1))
    return [*lines[:at], json.dumps(line).encode(), *lines[at + 1 :]]


def _leaves(value):
    for key, each in value.items() if isinstance(value, dict) else enumerate(value):
        if isinstance(each, dict | list):
            yield from _leaves(each)
        elif isinstance(each, int) or key == "command":
            yield value, key


def _alterations(value):
    """Each value that differs from a plain step, or a part of one, in one place."""
    if isinstance(value, bool):
        yield not value
    elif isinstance(value, int):
        yield from (each for each in (value - 1, value + 1, value + 2) if each >= 0)
    elif isinstance(value, str):
        yield "other"
    elif isinstance(value, list):
        for at, item in enumerate(value):
            yield [*value[:at], *value[at + 1 :]]
            yield [*value[: at + 1], *value[at:]]
            yield from ([*value[:at], each, *value[at + 1 :]] for each in _alterations(item))
    elif isinstance(value, msgspec.Struct):
        for name in set(value.__struct_fields__) - {"line", "block", "key", "destination"}:
            for each in _alterations(getattr(value, name)):
                yield msgspec.structs.replace(value, **{name: each})


def _with_earlier_entry(step, other):
    entries = [other.entries[-1], *step.entries]
    return msgspec.structs.replace(step, start=step.start - 1, entries=entries)


def _with_answers(step, others):
    """``step`` with an answer to each recent read."""
    reads = [each.read for each in (*others, step) if each.read is not None][-3:]
    for read, index in product(reads, {max(step.commit_index - 1, 0), step.commit_index}):
        yield msgspec.structs.replace(step, answered=[PlainAnswer(step.line, read, index)])


def _other_steps(step, term, others, chance):
    """Steps near ``step``: changed in one place or two, or with parts of ``others``."""
    first = [
        *_alterations(step),
        *(
            msgspec.structs.replace(step, entries=[*step.entries, PlainEntry(each, "more")])
            for each in (term - 1, term, term + 1)
        ),
        *(
            msgspec.structs.replace(step, **{name: getattr(other, name)})
            for other in chance.sample(others, min(3, len(others)))
            for name in ("received", "sent", "applied", "answered")
        ),
        *_with_answers(step, others),
    ]
    first += (_with_earlier_entry(step, each) for each in others[-3:] if each.entries)
    first.sort(key=repr)
    second = (
        chance.choice(sorted(_alterations(each), key=repr)) for each in chance.sample(first, 6)
    )
    return [step, *first, *second]


def _is_readable(step, server):
    """Whether the reader would have let it through."""
    sent = all(each.source == server != each.destination for each in step.sent)
    hints = [each.reply.hint for each in step.sent if each.reply and each.reply.hint]
    sent &= all(each.index and each.term != 0 for each in hints)
    received = step.received is None or step.received.source != server == step.received.destination
    causes = step.received, step.command, step.read, step.expired
    return (
        causes.count(None) >= 3
        and sent
        and received
        and step.start >= 1
        and all(each.index for each in step.applied)
    )


def compare_steps(lines, seed, profile=PAPER):
    """Try many steps at each point of a trace. Each that is routine must obey all rules, and lead
    to the same belief. Returns how many were routine, and how many not."""
    trace, chance = reader.read(placed(lines)), random.Random(seed)  # noqa: S311
    monitor = TraceMonitor(trace, profile, Delivery.of(trace), [])
    counts, earlier = {True: 0, False: 0}, []
    for *_, server, previous, plain in in_order_with_plain(trace):
        if plain is not None:
            for step in _other_steps(plain, previous.observed.current_term, earlier, chance):
                if _is_readable(step, server):
                    counts[_compare(monitor, step, previous, plain)] += 1
            earlier = [*earlier[-8:], plain]
        assert monitor.check(plain.after(previous) if plain else previous) is None
    return counts[True], counts[False]


def _compare(monitor, plain, previous, true):
    """In every other line, another server is ahead by the entries of the ``true`` step."""
    traced = monitor.servers[previous.server]
    routine = RoutineCluster({previous.server: traced}, monitor.chains, ClusterProperties())
    ahead = (Entry(each.term, each.command) for each in true.entries)
    if plain.line % 2:
        routine._trunks[0] = Trunk(monitor.chains.extended(traced.estimated.beliefs[0].log, *ahead))
    if not routine.take(previous.server, plain):
        return False
    step = plain.after(previous)
    event = Receive(step.cause.message) if isinstance(step.cause, MessageArrival) else step.cause
    context = StepContext(step, event, lambda _: Upcoming(), lambda *_: None, monitor.chains)
    ways = traced.estimated.possible_steps(context, traced.checker)
    assert [(each.broken, each.undecided) for each in ways] == [((), ())], step
    assert violated_property(ways[0], has_all_applied=True) is None, step
    assert routine._followed[previous.server].belief == ways[0].after, step
    return True


def compare_traces(lines, seed, count):
    """The verdicts on ``count`` alterations of a trace, which are the same both ways."""
    chance, verdicts = random.Random(seed), []  # noqa: S311
    for _ in range(count):
        altered = altered_trace(lines, chance)
        found = outcome(altered)
        assert found == outcome(altered, by_rules_alone=True)
        verdicts.append("malformed" if isinstance(found, str) else found[1].violation)
    return verdicts
