"""Phrases on liveness that its answers, its pages and its JSON reports share.

A *lasso* is a run that leads into a cycle, which repeats for ever without progress. No result is
shown without its `assumption_rows`: the links, the timing, the fairness and the bounds.
"""

import re
from collections.abc import Iterator, Sequence
from typing import assert_never

from model_check.kernel.actions import Lose
from model_check.liveness.assumptions import Assumptions
from model_check.liveness.lasso import LassoStep
from model_check.liveness.search import LivenessFailure, LivenessResult
from model_check.liveness.table import LivenessCell
from model_check.output.answer import Row
from model_check.output.rows import count
from raft_ref import NodeState, role_name

TIMING = "messages on working links arrive before any timer fires; one election timeout at a time"
FAIRNESS = {
    "weak": "weak: time passes, and an election timer that stays expired fires",
    "strong": "strong: time passes, and an election timer that expires again and again fires",
}
LEGEND = (
    "1-2: dead in both directions. 1>2: dead from S1 to S2. Steps are those of the cycle. "
    "(weak): only a weakly fair cycle was found."
)
"""Explains the cells of a table of results."""
_CYCLES = {
    "weak": "as long as some server is always slower than another",
    "strong": "although every election timer gets its turn",
}
"""What the fairness of a cycle means."""


def assumption_rows(result: LivenessResult, dead: str | None = None) -> list[Row]:
    """The assumptions of a result. ``dead`` stands for its dead links, to cover several results."""
    assumed = result.assumptions
    before = assumed.dead_before
    links = "all work" if before == "none" else f"dead: {describe_links(before)}"
    links += f"; then, from any quiet moment on, dead: {dead or describe_links(assumed.dead)}"
    links += "" if assumed.flaky == "none" else f"; flaky: {describe_links(assumed.flaky)}"
    terms = "any terms"
    if not result.has_term_quotient:
        terms = f"at most {assumed.terms_before} new terms before the links change"
    order = "any order" if assumed.order == "any" else "the order sent"
    bounds = count(assumed.servers, "server"), terms, *_limits(assumed), "no restarts"
    return [
        ("links", links),
        ("timing", TIMING),
        ("fairness", FAIRNESS[assumed.fairness]),
        ("bounds", f"{', '.join(bounds)}, messages in {order}"),
    ]


def _limits(assumed: Assumptions) -> Iterator[str]:
    yield f"logs to {assumed.max_log}"
    if assumed.configurations:
        yield f"members {assumed.members.replace(',', ' then ')}"
    if assumed.max_losses:
        yield f"at most {assumed.max_losses} lost before the change"
    if assumed.max_transfers:
        yield f"at most {assumed.max_transfers} transfer{'s' * (assumed.max_transfers > 1)}"
    if assumed.transfer_to:
        yield f"S{assumed.transfer_to} is asked to take over"


def describe_environment(assumed: Assumptions) -> str:
    """The links and the bounds in a few words."""
    links = ("dead before", assumed.dead_before), ("flaky", assumed.flaky)
    parts = [count(assumed.servers, "server"), f"dead {assumed.dead}"]
    parts += [f"{name} {text}" for name, text in links if text != "none"]
    return "; ".join([*parts, *_limits(assumed), *["any order"] * (assumed.order == "any")])


def describe_size(cells: Sequence[LivenessCell]) -> str:
    """The figures of all searches together."""
    results = [cell.result for cell in cells]
    return (
        f"{sum(each.states for each in results):,} states, "
        f"{sum(each.transitions for each in results):,} transitions, "
        f"in {sum(each.seconds for each in results):.1f} s"
    )


def failure_name(failure: LivenessFailure) -> str:
    """Such as ``livelock in 6 steps``."""
    steps = f" in {len(failure.lasso.cycle)} steps" * (failure.kind == "livelock")
    return f"{failure.kind}{steps}{' (weak)' * (failure.fairness == 'weak')}"


def cell_text(result: LivenessResult) -> str:
    """The failures, or the verdict."""
    return ", ".join(map(failure_name, result.failures)) or result.verdict


def describe_links(dead: str) -> str:
    """Links in the notation of ``--dead``, in words.

    >>> describe_links("1-2,3>1")
    'between S1 and S2, from S3 to S1'
    """
    words = re.sub(r"(\d+)>(\d+)", r"from S\1 to S\2", dead.replace(",", ", "))
    words = re.sub(r"(\d+)-(\d+)", r"between S\1 and S\2", words)
    return re.sub(r"\b(\d+)\b", r"all of S\1", words)


def describe_step(step: LassoStep) -> str:
    """The cause of a step, and the number of messages that it loses on links that are not dead."""
    kind, server, target = step.stimulus
    lost = sum(isinstance(each.action, Lose) for each in step.moments)
    match kind:
        case "tick":
            text = "time passes"
        case "change":
            text = "the links change"
        case "timeout":
            text = f"S{server} times out"
        case "request":
            text = f"request to S{server}"
        case "read":
            text = f"read at S{server}"
        case "compact":
            text = f"S{server} takes a snapshot"
        case "transfer":
            text = f"transfer S{server} to S{target}"
        case "reconfigure":
            text = f"S{server} is asked for change {target}"
        case _:
            assert_never(kind)
    return f"{text}, {lost} lost" if lost else text


def describe_server(state: NodeState) -> str:
    """The role and the term, and the terms of the entries; ``c`` marks a configuration."""
    entries = " ".join(f"{each.term}{'c' * bool(each.members)}" for each in state.log.entries[-3:])
    is_cut = len(state.log.entries) > 3 or state.log.snapshot_index > 0
    log = f" [{('… ' * is_cut + entries).strip()}]" if entries or is_cut else ""
    return f"{role_name(state.role).replace('_', '-')} {state.current_term}{log}"


def cycle_row(failure: LivenessFailure) -> Row:
    """The steps that repeat, and under which fairness."""
    first = len(failure.lasso.stem) + 1
    last = first + len(failure.lasso.cycle) - 1
    steps = f"steps {first} to {last} repeat" if first < last else f"step {last} repeats"
    text = f"{steps}, {_CYCLES[failure.fairness]}"
    if failure.is_permanent:
        text += "; no other order of timeouts leads to a stable leader"
    return "cycle", text


def replayed_row(failure: LivenessFailure) -> Row:
    """The evidence that the cycle is real, although the search abstracts from the terms."""
    highest = [max(terms) for terms in failure.lasso.terms]
    terms = f"{highest[0]}, {highest[1]}, {highest[2]}, ... {highest[-1]}"
    return "replayed", f"{len(highest)} laps with true terms; the highest after each: {terms}"
