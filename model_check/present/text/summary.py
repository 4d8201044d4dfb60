"""The ``--verbose`` text of ``raft-ref check`` with bounds, and phrases that other commands share.

`summary` puts together a headline, labelled rows and notes. The other functions each word one part:
the bounds (`describe_bounds`), the work (`describe_figures`, `describe_means`), a violation
(`describe_violation`), or why a search or a replay ended without one.

A *milestone* is an event, such as a commit, that shows how far the runs got. A property is
*vacuous* if no run has reached a milestone without which it cannot fail; `warnings` names those.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from functools import partial

from model_check.findings import stall
from model_check.findings.promises import PROMISE_STATEMENTS, promise_of, violation_details
from model_check.kernel.explore import Exploration
from model_check.kernel.monitor import TOTALITY, Violation
from model_check.kernel.node import M
from model_check.present.text.answer import Caveat
from model_check.present.text.deviations import describe_deviations, notes_on_deviations
from model_check.present.text.notes import Note, UntestedNote
from model_check.present.text.rows import as_line
from model_check.present.text.rows import as_rows as as_rows
from model_check.raft.bounds import Bounds
from model_check.raft.check import CheckResult, RaftReplay, Setup
from model_check.raft.feature_bounds import SWITCHES
from model_check.raft.own_core import mutant_named
from model_check.raft.vacuity import unreached
from model_check.stepped.describe import describe_action, server_name
from model_check.stepped.describe_violation import violation_title
from model_check.stepped.protocol.observed import AdapterReplay
from raft_ref.features import FEATURES, WAYS_TO_SEND
from spec.milestones import DESCRIPTIONS, MILESTONES, RaftMilestone
from spec.monitor.profiles import profile_named
from spec.proof.guards import WITHOUT_GUARD
from spec.properties import ALL_PROPERTIES
from spec.property_forms import AtMost, E
from spec.rule_forms import Rule
from spec.rules import RULES_BY_ID


def summary(result: CheckResult) -> str:
    """Return the verbose text of an exploration: the verdict, a row per fact, and the notes."""
    found = result.exploration
    rows = [
        ("core", result.setup.core or ""),
        ("mutant", _describe_mutant(result.setup)),
        ("bounds", describe_bounds(result.setup)),
        ("explored", describe_figures(found)),
        ("by", describe_means(result)),
        ("properties", ", ".join(result.setup.applicable_properties)),
        ("rules", f"all {len(result.setup.bounds.checker.rules)}" if result.setup.rules else ""),
        *reached_rows(found.reached, result.setup.bounds.milestones),
    ]
    profile = profile_named(result.setup.profile)
    tolerated = describe_deviations(profile) if found.verdict == "holds" else ""
    notes = (as_line(str(note)) for note in check_notes(result))
    return "\n".join([check_headline(result) + tolerated, *as_rows(rows), *notes])


def check_notes(result: CheckResult) -> Iterator[Note]:
    """Yield the notes and warnings on an exploration of a core."""
    found, bounds = result.exploration, result.setup.bounds
    profile = profile_named(result.setup.profile)
    yield from warnings(found, result.vacuous)
    yield from notes_on_deviations(profile)
    if profile.membership and bounds.membership == "none":
        yield Note(f"{profile.name} allows changes of the members; --membership explores them")
    if found.verdict != "holds":
        return
    if bounds.membership != "none" and "configuration_committed" not in found.reached:
        yield Note("these bounds never committed a change of the members; see --max-log", "warning")
    yield from notes_on_limits(bounds.features)
    if missed := unreached(bounds, found.reached):
        yield _note_on_unreached(missed)


def _note_on_unreached(missed: Mapping[str, Sequence[str]]) -> Note:
    """Return a note on the milestones that no run within the bounds reaches.

    ``missed`` has them by the options with which a run does.
    """

    def groups(most: int | None) -> Iterator[str]:
        for options, names in missed.items():
            text = ", ".join(names[:most]).replace("_", " ").capitalize()
            text += f" and {len(names) - most} more" if most and len(names) > most else ""
            yield f"{text} (needs {options})" if options else text

    described = "; ".join(
        ", ".join(DESCRIPTIONS[name] for name in names) + (f" (needs {options})" if options else "")
        for options, names in missed.items()
    )
    wordings = [". ".join(groups(most)) for most in (None, 2, 1)]
    for shown in range(len(missed) - 1, 0, -1):
        others = sum(map(len, [*missed.values()][shown:]))
        wordings.append(". ".join([*groups(1)][:shown]) + f". The details name {others} more")
    return Note(f"in no run {described}", caveat=("not reached", *wordings))


def notes_on_limits(features: Collection[str]) -> Iterator[Note]:
    """Yield the known weaknesses of servers with these features, which a pass does not rule out."""
    if "members_on_apply" in features:
        elections = "elections after a leader removes itself"
        yield Note(
            "with members_on_apply, leaders that remove themselves can leave a cluster "
            "unable to elect another; this known limit of the variant is not reported as a finding",
            caveat=(
                "not judged",
                f"{elections}, which can stall if changes take effect on apply",
                elections,
            ),
        )


def _describe_mutant(setup: Setup) -> str:
    return "" if setup.mutant is None else f"{setup.mutant}: {mutant_named(setup.mutant).title}"


def describe_figures(found: Exploration[E, M]) -> str:
    """Return the states, transitions, depth and speed of an exploration, in one line."""
    return (
        f"{found.states:,} states, {found.transitions:,} transitions, depth {found.depth}, "
        f"in {found.seconds:.1f} s ({found.states / max(found.seconds, 1e-9):,.0f} states/s)"
    )


def reached_rows(
    reached: Mapping[str, int], milestones: Iterable[RaftMilestone] = MILESTONES
) -> Iterator[tuple[str, str]]:
    """Yield a row of the milestones that were reached, each with the fewest actions that led to it,
    and a row of the other milestones."""
    names = [milestone.name for milestone in milestones]
    by_depth = sorted(reached.items(), key=lambda item: (item[1], names.index(item[0])))
    yield "reached", ", ".join(f"{name} ({least})" for name, least in by_depth)
    yield "not reached", ", ".join(name for name in names if name not in reached)


_SWITCHES = {
    # The ways to send, and the variants of membership, are described with their numbers.
    **{
        name: FEATURES[name].title
        for name in SWITCHES
        if FEATURES[name].topic not in ("sending", "membership")
    },
    "leader_timeouts": "timeouts of leaders",
}
"""The words for each on/off field of `Bounds`, which are listed if the field is on."""


NETWORK_FAULTS = {
    "replayable": "messages may be lost, late or repeated",
    "once": "messages may be lost or late, but not repeated",
    "fifo": "messages arrive in order",
}
"""What each value of ``--network`` lets happen to messages, in plain words."""


def describe_servers(setup: Setup) -> str:
    """Return the number of servers and of initial voters, and the name of the network."""
    voters = f" ({count(setup.bounds.voters, 'voter')} at first)" if setup.bounds.voters else ""
    return f"{setup.bounds.servers}{voters}, {setup.network} network"


def bounds_caveat(setup: Setup, *, of_our_core: bool = True, has_disk: bool = False) -> Caveat:
    """Return the default output's row on the bounds: in plain words, and tersely."""
    describe = partial(describe_bounds, setup, of_our_core=of_our_core, has_disk=has_disk)
    return "bounds", describe(is_plain=True), describe()


def describe_bounds(
    setup: Setup, *, of_our_core: bool = True, has_disk: bool = False, is_plain: bool = False
) -> str:
    """Return the bounds of an exploration as a list: "3 servers, terms to 2, logs to 1, ...".

    ``of_our_core`` is false for another implementation, which decides by itself how it sends
    entries; ``has_disk`` says that it reports asynchronous writes. ``is_plain`` chooses longer
    words, for a reader who does not know the options.
    """
    bounds = setup.bounds
    parts = [count(bounds.servers, "server"), *_describe_sizes(bounds, is_plain=is_plain)]
    if of_our_core:
        parts.append(f"{count(bounds.max_entries, 'entry', 'entries')} a message")
        parts += [f"{bounds.max_size} characters a message"] if bounds.max_size else []
        sending = (name for name in SWITCHES if name in WAYS_TO_SEND and getattr(bounds, name))
        parts += [FEATURES[name].title for name in sending]
        parts += [f"a window of {bounds.window}"] if bounds.window is not None else []
    parts += [text for name, text in _SWITCHES.items() if getattr(bounds, name)]
    parts += _describe_reads(bounds)
    parts += _describe_membership(bounds)
    if has_disk or bounds.disk == "async":
        writes = count(bounds.max_writes, "outstanding write")
        parts.append(f"asynchronous disks with {writes}")
    if not bounds.restarts or bounds.max_restarts is None:
        parts.append("any restarts" if bounds.restarts else "no restarts")
    if not bounds.heartbeats:
        parts.append("no heartbeat timer" if is_plain else "no heartbeats")
    if bounds.redirects:
        parts.append("redirects")
    if bounds.only_timeout:
        parts.append(f"only {' and '.join(map(server_name, bounds.only_timeout))} timing out")
    parts += [
        "at most " + count(limit.most, " ".join(limit.name.split("_")[1:]).removesuffix("s"))
        for limit in bounds.limits
        if isinstance(limit, AtMost)
    ]
    if bounds.script:
        script = map(_describe_scripted_event, bounds.script) if is_plain else bounds.script
        parts.append(f"nothing but {', '.join(script)}, in this order")
    parts.append(NETWORK_FAULTS[setup.network] if is_plain else f"{setup.network} network")
    if setup.network == "fifo":
        parts.append(f"{count(setup.max_in_flight, 'message')} a link")
        parts.append("with loss" if setup.loss else "without loss")
    return ", ".join(parts)


def _describe_sizes(bounds: Bounds, *, is_plain: bool) -> list[str]:
    if is_plain:
        entries = count(bounds.max_log, "entry", "entries")
        commands = count(bounds.values, "distinct command")
        return [f"terms up to {bounds.max_term}", f"logs of up to {entries}", commands]
    return [
        f"terms to {bounds.max_term}",
        f"logs to {bounds.max_log}",
        count(bounds.values, "value"),
    ]


def _describe_scripted_event(line: str) -> str:
    """Return a line of a script with its server named.

    >>> _describe_scripted_event("timeout 1")
    'timeout at S1'
    """
    event, _, arguments = line.partition(" ")
    return f"{event} at S{arguments}" if arguments else event


def _describe_reads(bounds: Bounds) -> Iterator[str]:
    if bounds.reads != "none":
        yield f"reads by {bounds.reads} with {count(bounds.max_rounds, 'round')} a term"
    if bounds.reads == "lease":
        yield "bounded clock drift assumed" if bounds.assumptions else "arbitrary clocks"


def _describe_membership(bounds: Bounds) -> Iterator[str]:
    if bounds.membership == "none":
        return
    kind = {"single": "single-server", "joint": "joint", "both": "single-server and joint"}
    yield f"{kind[bounds.membership]} changes effective on {bounds.effective}"
    yield f"{count(len(bounds.initial_voters), 'voter')} at first"
    if bounds.configurations:
        yield f"changes only to the voters {' or '.join(bounds.configurations)}"
    elif bounds.disk == "async":
        yield "at least 2 voters"
    if bounds.auto_leave:
        yield "auto-leave"
    if bounds.learners:
        yield "1 learner at most"


def describe_means(result: CheckResult) -> str:
    """Return how the states were explored: the engine, its workers, reductions and memory use."""
    found = result.exploration
    parts = [f"{result.engine} engine", count(found.workers, "worker")]
    if found.renamings > 1:
        parts.append(f"{found.orbits:,} states stored, up to {found.renamings} renamings each")
    parts += describe_reductions(found)
    parts.append(f"{found.core_calls:,} calls of the core")
    if found.state_bytes is not None and found.orbits:
        parts.append(f"{found.state_bytes / found.orbits:.0f} bytes a stored state")
    return ", ".join(parts)


def describe_reductions(found: Exploration[E, M]) -> Iterator[str]:
    """Yield a phrase for each technique by which the exploration merged or skipped states."""
    if found.is_reduced:
        yield "reduced (so are the figures)"
    if found.control_states is not None:
        vertices = found.orbits - found.control_states
        yield f"{found.control_states:,} control states and {vertices:,} diagram vertices stored"
        yield "depths in changes of control state"
    if found.beam is not None:
        yield f"a beam of width {found.beam.width}, seed {found.beam.seed}"


def count(number: int, singular: str, plural: str = "") -> str:
    """Return a number with its noun, such as "1 server" or "3 servers"."""
    return f"{number:,} {singular if number == 1 else plural or singular + 's'}"


def check_headline(result: CheckResult) -> str:
    """Return the first line of the output: the verdict on an exploration, and its reason."""
    found = result.exploration
    if found.violation is not None:
        return "violated: " + describe_violation(found.violation, found.depth)
    if found.stopped_by is not None:
        return "inconclusive: " + describe_stop(found)
    if found.verdict == "inconclusive":
        return "inconclusive: no property is violated within the bounds, but see the note"
    return "holds: everything within the bounds was explored, and no property is violated"


def describe_violation(violation: Violation, depth: int) -> str:
    """Return a line on what was violated after ``depth`` actions and how. Except for a crash, a
    second line has its statement."""
    first = f"{violation_title(violation, depth)}: {as_line(violation_details(violation))}"
    if violation.property == TOTALITY:
        return first
    label = "rule" if violation.property in RULES_BY_ID else "property"
    statement = statement_of(violation.property).split("\n\n")[0]
    if promise := promise_of(violation):
        label, statement = "promise", str(promise)
    return f"{first}\n  {label:<12} {' '.join(statement.split())}"


def statement_of(name: str) -> str:
    """Return the sentence that states the property or rule with this name."""
    rule = RULES_BY_ID.get(name)
    if name in PROMISE_STATEMENTS:
        return PROMISE_STATEMENTS[name]
    return STATEMENTS[name] if rule is None else f"{rule.statement} ({rule.citation})"


STATEMENTS = {checked.name: checked.statement for checked in ALL_PROPERTIES} | {
    TOTALITY: "A step is defined for everything that can happen.",
    stall.PROGRESS: stall.STATEMENT,
}
"""The statement of each property, by its name."""


def describe_stop(found: Exploration[E, M]) -> str:
    """Return why an exploration ended early, and how many states it left unexpanded."""
    if not found.states:
        return f"stopped by {found.stopped_by}; nothing was explored"
    return (
        f"stopped by {found.stopped_by}, with {found.frontier:,} states still to expand; "
        "no violation in what was explored"
    )


def why_unreproduced(run: RaftReplay | AdapterReplay) -> str:
    """Return how a replay without a violation ended: at its end, or at an impossible action."""
    if run.not_enabled is None:
        return f"all {len(run.moments)} actions, and nothing is violated"
    return (
        f"after {count(len(run.moments), 'action')} the next one cannot happen any more: "
        f"{describe_action(run.not_enabled)}"
    )


def warnings(found: Exploration[E, M], vacuous: Mapping[str, Iterable[str]]) -> Iterator[Note]:
    """Yield the engine's notes on an exploration, and warnings on the ``vacuous`` properties."""
    yield from map(Note, found.notes)
    if found.states:  # before the first state, a warning for each property would say nothing
        where = "these bounds" if found.stopped_by is None else "what was explored so far"
        yield from describe_vacuous(vacuous, where)


def describe_vacuous(vacuous: Mapping[str, Iterable[str]], where: str) -> Iterator[Note]:
    """Yield warnings on the properties that could not have failed, grouped by the reason.

    ``vacuous`` maps each property to the milestones that it lacked. ``where`` names what was
    searched, such as "these runs".
    """
    by_lacking: dict[str, list[str]] = {}
    for name, lacking in vacuous.items():
        by_lacking.setdefault(" or ".join(lacking), []).append(name)
    for milestones, names in by_lacking.items():
        text = f"nothing could have broken {', '.join(names)}: {where} never reached {milestones}"
        yield UntestedNote(text, "warning", names=names)


def describe_exercised(rule: Rule) -> str:
    """Return when a rule can be broken: the descriptions of the milestones that it needs."""
    words = sorted(DESCRIPTIONS[name] for name in rule.exercised_by)
    return " or ".join(words) or "at any time"


def without_guard(ids: Iterable[str]) -> Iterator[str]:
    """Yield a line, with the reason, for each rule that ``raft-ref prove`` does not assume."""
    for rule in ids:
        if rule in WITHOUT_GUARD:
            yield f"not assumed by raft-ref prove: {rule}, since {WITHOUT_GUARD[rule]}"
