"""The result of a check as text, and phrases that several results share."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping

from model_check.findings import stall
from model_check.kernel.explore import Exploration
from model_check.kernel.monitor import TOTALITY, Violation
from model_check.kernel.node import M
from model_check.oracle.adapter.observed import ForeignReplay
from model_check.oracle.describe import describe_action, server_name
from model_check.present.text.departures import describe_departures, notes_on_departures
from model_check.present.text.rows import as_line
from model_check.present.text.rows import as_rows as as_rows
from model_check.raft.bounds import Bounds
from model_check.raft.check import CheckResult, RaftReplay, Setup
from model_check.raft.feature_bounds import SWITCHES
from model_check.raft.own_core import mutant_named
from raft_ref.features import FEATURES, WAYS_TO_SEND
from spec.milestones import DESCRIPTIONS, MILESTONES, RaftMilestone
from spec.monitor.profiles import profile_named
from spec.proof.guards import WITHOUT_GUARD
from spec.properties import ALL_PROPERTIES
from spec.property_forms import AtMost, E
from spec.rule_forms import Rule
from spec.rules import RULES_BY_ID


def summary(result: CheckResult) -> str:
    """The verdict, bounds, figures, milestones, and properties that could not have been broken."""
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
    tolerated = describe_departures(profile) if found.verdict == "holds" else ""
    notes = map(as_line, check_notes(result))
    return "\n".join([check_headline(result) + tolerated, *as_rows(rows), *notes])


def check_notes(result: CheckResult) -> tuple[str, ...]:
    """The notes and warnings on an exploration of a core."""
    found, profile = result.exploration, profile_named(result.setup.profile)
    notes = *warnings(found, result.vacuous), *notes_on_departures(profile)
    if profile.membership and result.setup.bounds.membership == "none":
        notes += (
            f"note: {profile.name} allows changes of the members; --membership explores them",
        )
    holds_with_changes = found.verdict == "holds" and result.setup.bounds.membership != "none"
    if holds_with_changes and "configuration_committed" not in found.reached:
        notes += ("warning: these bounds never committed a change of the members; see --max-log",)
    notes += (*notes_on_limits(result.setup.bounds.features),) if found.verdict == "holds" else ()
    return notes


def notes_on_limits(features: Collection[str]) -> Iterator[str]:
    """The limits of a positive verdict on servers with these features."""
    if "members_on_apply" in features:
        yield (
            "note: with members_on_apply, leaders that remove themselves can leave a cluster "
            "unable to elect another; this known limit of the variant is not reported as a finding"
        )


def _describe_mutant(setup: Setup) -> str:
    return "" if setup.mutant is None else f"{setup.mutant}: {mutant_named(setup.mutant).title}"


def describe_figures(found: Exploration[E, M]) -> str:
    """States, transitions, depth and speed of an exploration."""
    return (
        f"{found.states:,} states, {found.transitions:,} transitions, depth {found.depth}, "
        f"in {found.seconds:.1f} s ({found.states / max(found.seconds, 1e-9):,.0f} states/s)"
    )


def reached_rows(
    reached: Mapping[str, int], milestones: Iterable[RaftMilestone] = MILESTONES
) -> Iterator[tuple[str, str]]:
    """The milestones that were reached, each with the fewest actions to it, and those that were
    not."""
    names = [item.name for item in milestones]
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


def describe_servers(setup: Setup) -> str:
    """The number of servers and of initial voters, and the network."""
    voters = f" ({count(setup.bounds.voters, 'voter')} at first)" if setup.bounds.voters else ""
    return f"{setup.bounds.servers}{voters}, {setup.network} network"


def describe_bounds(setup: Setup, *, of_our_core: bool = True, has_disk: bool = False) -> str:
    """The bounds in words, with those of the network; ``has_disk`` if an adapter reports one."""
    bounds = setup.bounds
    parts = [
        count(bounds.servers, "server"),
        f"terms to {bounds.max_term}",
        f"logs to {bounds.max_log}",
        count(bounds.values, "value"),
    ]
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
        parts.append("no heartbeats")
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
        parts.append(f"nothing but {', '.join(bounds.script)}, in this order")
    parts.append(f"{setup.network} network")
    if setup.network == "fifo":
        parts.append(f"{count(setup.max_in_flight, 'message')} a link")
        parts.append("with loss" if setup.loss else "without loss")
    return ", ".join(parts)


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
    """How the space was explored."""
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
    """How the exploration was reduced."""
    if found.is_reduced:
        yield "reduced (so are the figures)"
    if found.control_states is not None:
        vertices = found.orbits - found.control_states
        yield f"{found.control_states:,} control states and {vertices:,} diagram vertices stored"
        yield "depths in changes of control state"
    if found.beam is not None:
        yield f"a beam of width {found.beam.width}, seed {found.beam.seed}"


def count(number: int, one: str, many: str = "") -> str:
    """A number and a noun, in the singular for 1."""
    return f"{number} {one if number == 1 else many or one + 's'}"


def check_headline(result: CheckResult) -> str:
    """The verdict on an exploration of a core."""
    found = result.exploration
    if found.violation is not None:
        return "violated: " + describe_violation(found.violation, found.depth)
    if found.stopped_by is not None:
        return "inconclusive: " + describe_stop(found)
    if found.verdict == "inconclusive":
        return "inconclusive: no property is violated within the bounds, but see the note"
    return "holds: everything within the bounds was explored, and no property is violated"


def describe_violation(violation: Violation, depth: int) -> str:
    """The property or rule that is violated, how, and its statement."""
    label = "rule" if violation.property in RULES_BY_ID else "property"
    statement = statement_of(violation.property).split("\n\n")[0]
    return (
        f"{violation.property} after {depth} actions: {as_line(violation.explanation)}\n"
        f"  {label:<12} {' '.join(statement.split())}"
    )


def statement_of(name: str) -> str:
    """The statement of the property or rule with this name."""
    rule = RULES_BY_ID.get(name)
    return STATEMENTS[name] if rule is None else f"{rule.statement} ({rule.citation})"


STATEMENTS = {item.name: item.statement for item in ALL_PROPERTIES} | {
    TOTALITY: "A step is defined for everything that can happen.",
    stall.PROGRESS: stall.STATEMENT,
}
"""By name, the statement of each property."""


def describe_stop(found: Exploration[E, M]) -> str:
    """Why an exploration ended early."""
    if not found.states:
        return f"stopped by {found.stopped_by}; nothing was explored"
    return (
        f"stopped by {found.stopped_by}, with {found.frontier:,} states still to expand; "
        "no violation in what was explored"
    )


def describe_unreproduced(run: RaftReplay | ForeignReplay) -> str:
    """Why a replayed run no longer leads to a violation."""
    if run.not_enabled is None:
        return f"not reproduced: all {len(run.moments)} actions, and nothing is violated"
    return (
        f"not reproduced: after {len(run.moments)} actions the next one cannot happen any more: "
        f"{describe_action(run.not_enabled)}"
    )


def warnings(found: Exploration[E, M], vacuous: Mapping[str, Iterable[str]]) -> Iterator[str]:
    """Notes to read before relying on the verdict."""
    for note in found.notes:
        yield f"note: {note}"
    if found.states:  # before the first state, a warning for each property would say nothing
        where = "these bounds" if found.stopped_by is None else "what was explored so far"
        yield from describe_vacuous(vacuous, where)


def describe_vacuous(vacuous: Mapping[str, Iterable[str]], where: str) -> Iterator[str]:
    """The properties that could not have been broken, one sentence for each set of missing
    milestones."""
    by_lacking: dict[str, list[str]] = {}
    for name, lacking in vacuous.items():
        by_lacking.setdefault(" or ".join(lacking), []).append(name)
    for milestones, names in by_lacking.items():
        yield (
            f"warning: nothing could have broken {', '.join(names)}: {where} never reached "
            f"{milestones}"
        )


def describe_exercised(rule: Rule) -> str:
    """The milestones without which a rule cannot be broken, in words."""
    words = sorted(DESCRIPTIONS[name] for name in rule.exercised_by)
    return " or ".join(words) or "at any time"


def without_guard(ids: Iterable[str]) -> Iterator[str]:
    """A line for each of these rules that the proof does not assume, with the reason."""
    for each in ids:
        if each in WITHOUT_GUARD:
            yield f"not assumed by raft-ref prove: {each}, since {WITHOUT_GUARD[each]}"
