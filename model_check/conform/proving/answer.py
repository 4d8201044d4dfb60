"""The `Answer` of ``raft-ref prove`` on a user's Raft.

`proved` states the theorem with its sizes and assumptions. `violated` shows a real run, as
``conform`` does. `unknown` says what is missing: see `obstacles`. A feature of the adapter is
*uncovered* if the proof leaves it out.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from model_check.conform.answer import answer_of
from model_check.conform.answer.failure import adapter_rows
from model_check.conform.proving.controls import describe_reached
from model_check.conform.proving.obstacles import CANNOT_FOLLOW, Obstacle, obstacles_of
from model_check.conform.proving.outcome import DEFAULT_SIZES, ProofOutcome, feature_key
from model_check.core_check.answer import PAPER_NAMES
from model_check.explain.advice import advice_after_stop
from model_check.output.answer import Answer, Row, SearchCase, Section, Table
from model_check.output.rows import count
from model_check.stepped.self_test.fixed_size import describe_undeclared_size
from model_check.support.caller import for_caller
from raft_ref.support.text import printable
from spec.properties import FIGURE_3

GENERAL_ASSUMPTIONS = (
    "Messages may be lost, late or repeated, but none is forged or altered.",
    "The program around your Raft acts as the adapter does: it runs one event at a time, and its "
    "disk holds an event's writes, all or none, before the event's messages leave.",
)
"""The assumptions of every proof about the world outside the code that it has read."""
MOST_REFUSALS = 3
"""The refusals that the default output shows in full. Each has another remedy."""
MOST_OTHERS = 10
"""The further obstacles that it names."""

_PROPERTIES = ", ".join(PAPER_NAMES[name] for name in FIGURE_3)


def proof_answer(outcome: ProofOutcome, saved: Mapping[str, str] | None = None) -> Answer:
    """Return the answer on ``outcome``. ``saved`` has the paths under which the user keeps runs."""
    if outcome.search and outcome.failed_start:
        return answer_of(outcome.search)
    obstacles = obstacles_of(outcome)
    answer = Answer(
        verdict=outcome.verdict,
        headline="",
        subject=outcome.name,
        checked=_checked(outcome),
        sections=[*_work_sections(outcome), *(obstacle.details for obstacle in obstacles)],
        searches=[*_cases(outcome)],
    )
    if outcome.search and outcome.verdict == "violated":
        return _violated(answer, outcome, answer_of(outcome.search, saved))
    if outcome.built_in_size:
        headline = describe_undeclared_size(outcome.built_in_size)
        return replace(answer, headline=headline, advice="do that, and prove it again")
    if shortfalls := outcome.shortfalls:
        size = count(outcome.controls[-1].servers, "server")
        return replace(
            answer,
            headline=f"the adapter shows too little for a proof: with {size}, {shortfalls[0]}",
            explanation=[("also", text) for text in shortfalls[1:]],
            advice="do that, and prove it again",
        )
    if obstacles:
        return _obstructed(answer, outcome, obstacles)
    if outcome.proved_sizes != outcome.sizes:
        return replace(
            answer,
            headline=f"stopped by {outcome.stopped_by}",
            caveats=[*_partial_caveats(outcome)],
            advice=advice_after_stop(outcome.stopped_by, ""),
        )
    return _holding(answer, outcome)


def _holding(answer: Answer, outcome: ProofOutcome) -> Answer:
    """Return the answer if all goals hold for all sizes. Features may be uncovered."""
    theorem = f"is safe with {_servers(outcome.sizes)}, for unbounded terms and logs"
    uncovered = _and(outcome.uncovered)
    headline = f"{outcome.name} {theorem}" + (f", in runs without {uncovered}" if uncovered else "")
    headline += ", as it is configured now" * bool(outcome.inputs)
    advice = ""
    if outcome.unallowed:
        headline = f"the proof does not cover {uncovered}. In other runs, {outcome.name} {theorem}"
        keys = ",".join(map(feature_key, outcome.uncovered))
        advice = f"to accept that, give {for_caller('allow-unproved', keys)}"
    rules = {rule for proof in outcome.proofs for rule in proof.rules}
    properties = (
        f"{_PROPERTIES} (of committed entries). They follow from the "
        f"{count(len(rules), 'rule')} that each step obeys; "
        "raft-ref prove --rules-only proves that."
    )
    assumed = [("assumed", text) for text in (*GENERAL_ASSUMPTIONS, *outcome.assumptions)]
    others = _and([*outcome.uncovered, "progress", "timers", "answers to clients"])
    return replace(
        answer,
        headline=headline,
        explanation=[("properties", properties), *assumed],
        caveats=[
            ("controls", _controls(outcome)),
            ("only for", _and(outcome.inputs)),
            _size_caveat(outcome),
            ("not proved", f"{others}, which {for_caller('conform')} checks"),
            ("not proved", "; ".join(map(printable, outcome.unshown))),
        ],
        advice=advice,
    )


def _controls(outcome: ProofOutcome) -> str:
    """Return what the real runs have shown, which is the most for the largest cluster."""
    last = outcome.controls[-1]
    damage = _and([each.control.damage for each in last.results])
    return f"real runs had {_and(describe_reached(last.reached))}; control runs showed {damage}"


def _violated(answer: Answer, outcome: ProofOutcome, of_run: Answer) -> Answer:
    """Return the answer with the causes of the real run, about which ``of_run`` is."""
    return replace(
        answer,
        headline=of_run.headline,
        causes=of_run.causes,
        caveats=[*_partial_caveats(outcome)],
        advice="fix that, and prove it again",
    )


def _obstructed(answer: Answer, outcome: ProofOutcome, obstacles: Sequence[Obstacle]) -> Answer:
    by_remedy = {each.remedy: each for each in reversed(obstacles) if each.remedy}
    is_refused = bool(by_remedy)
    shown = [each for each in obstacles if each in by_remedy.values()][:MOST_REFUSALS]
    shown = shown or [obstacles[0]]
    others = [it.summary.removeprefix(CANNOT_FOLLOW) for it in obstacles if it not in shown]
    more = len(others) - MOST_OTHERS
    advice = (
        "if no run can reach this state, let the code check the condition that excludes it. "
        f"Otherwise it is a rare bug: search longer with {for_caller('conform')}"
    )
    if is_refused or outcome.failures:
        advice = f"follow the remedy; {for_caller('conform')} checks your Raft as it is"
    return replace(
        answer,
        headline=obstacles[0].summary,
        explanation=[
            *(row for obstacle in shown for row in obstacle.rows),
            *(("also", summary) for summary in others[:MOST_OTHERS]),
            ("also", f"{more} more, in the details" if more > 0 else ""),
        ],
        caveats=[
            ("search", _search_result(outcome)),
            *_partial_caveats(outcome),
        ],
        advice=advice,
    )


def _search_result(outcome: ProofOutcome) -> str:
    """Return why the search for a real run has none; empty if the code is refused."""
    if any(proof.is_refused for proof in outcome.proofs):
        return ""
    if outcome.search and outcome.search.failure:
        return f"the adapter has failed: {outcome.search.failure.reason}"
    return f"stopped by {outcome.stopped_by}" if outcome.stopped_by else "no run to a bug was found"


def _partial_caveats(outcome: ProofOutcome) -> Iterator[Row]:
    """Yield the rows on the other sizes of a proof that has not succeeded."""
    if outcome.proved_sizes:
        without = f", in runs without {_and(outcome.uncovered)}" if outcome.uncovered else ""
        yield "holds", f"with {_servers(outcome.proved_sizes)}{without}"
    ended = {*outcome.failures, *(proof.servers for proof in outcome.proofs)}
    if left := [size for size in outcome.sizes if size not in ended]:
        yield "not done", f"the proof for {_servers(left)}"


def _size_caveat(outcome: ProofOutcome) -> Row:
    if outcome.is_fixed:
        return "sizes", f"only {_servers(outcome.sizes)}, since the adapter sets fixed_servers"
    if {*DEFAULT_SIZES} <= {*outcome.sizes}:
        return "sizes", ""
    return "sizes", f"some bugs show only at other sizes; the default is {_servers(DEFAULT_SIZES)}"


def _checked(outcome: ProofOutcome) -> str:
    if not outcome.proofs:
        return ""
    adapter = outcome.adapter
    name = outcome.name
    name += f" ({', '.join(map('='.join, adapter.options))})" if adapter.options else ""
    name += f", with {adapter.project_file}" if adapter.project_file else ""
    paths = count(sum(proof.paths for proof in outcome.proofs), "path")
    goals = count(sum(proof.goals for proof in outcome.proofs), "goal")
    has_paths = any(proof.paths for proof in outcome.proofs)
    replayed = sum(proof.replayed for proof in outcome.proofs)
    work = f"{goals} on {paths} through its code, {replayed:,} of them replayed in plain Python"
    if steps := sum(proof.real_steps for proof in outcome.proofs):
        term = max(proof.highest_term for proof in outcome.proofs)
        log = max(proof.longest_log for proof in outcome.proofs)
        work += f"; {count(steps, 'real step')} fit them, up to term {term:,} and index {log:,}"
    return f"{name}: {work}" if has_paths else name


def _work_sections(outcome: ProofOutcome) -> Iterator[Section]:
    """Yield the figures of each size, and its inferred invariants."""
    rules = dict.fromkeys(rule for proof in outcome.proofs for rule in proof.rules)
    yield Section(rows=[*adapter_rows(outcome.adapter), ("rules", ", ".join(rules))])
    header = "servers", "paths", "replayed", "goals", "invariants", "processor seconds"
    rows = []
    for proof in outcome.proofs:
        numbers = proof.servers, proof.paths, proof.replayed, proof.goals, len(proof.invariants)
        rows.append([*(f"{number:,}" for number in numbers), f"{proof.processor_seconds:.1f}"])
    if rows:
        yield Section(table=Table(header, rows))
    for proof in outcome.proofs:
        if proof.invariants:
            title = f"The inferred invariants, with {count(proof.servers, 'server')}"
            yield Section(title=title, lines=[f"  {each}" for each in proof.invariants])


def _cases(outcome: ProofOutcome) -> Iterator[SearchCase]:
    """Yield a test case for each size, with the real run that has that many servers."""
    seconds = {proof.servers: proof.processor_seconds for proof in outcome.proofs}
    causes = outcome.search.causes if outcome.search else ()
    for size in outcome.sizes:
        yield SearchCase(
            count(size, "server"),
            seconds.get(size, 0),
            causes=[cause.number for cause in causes if len(cause.worst.run.initial) == size],
            skipped="" if size in outcome.proved_sizes else "not proved",
        )


def _servers(sizes: Sequence[int]) -> str:
    """Return words such as ``3, 4 and 5 servers``."""
    return _and([*map(str, sizes[:-1]), count(sizes[-1], "server")])


def _and(words: Sequence[str]) -> str:
    return " and ".join(filter(None, [", ".join(words[:-1]), *words[-1:]]))
