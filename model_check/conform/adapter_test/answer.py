"""The `Answer` of ``raft-ref adapter test``: the faults of the adapter, and how many mutants could
be seen through the fields and events that it provides.

An *adapter* is the program through which the checker drives a user's Raft.

After the verdict, the answer has a row for each check of the adapter up to the first that
failed, and says what the adapter *lacks*. The mutants, typical bugs of Raft, serve as a measure for
that: each missing field or event is listed with the number of them that it would hide.
"""

from collections.abc import Iterator
from math import ceil

from model_check.adequacy import ANSWERS, APPLYING, OPTION
from model_check.building.target import target_of
from model_check.conform.answer.failure import failure_replay, remedy_row
from model_check.explain.commands import describe_command
from model_check.output.answer import Answer, Row, Section
from model_check.stepped.confirming.determinism import NotDeterministic
from model_check.stepped.protocol.declarations import PARTIAL_FINGERPRINTS
from model_check.stepped.protocol.settings import SettingPart
from model_check.stepped.self_test.checks import CHECKS, SelfTest
from model_check.stepped.self_test.visibility import Visibility

_HIDDEN_WITHOUT = {"answers": "wrong answers to clients' writes"}
"""The behaviour that is unchecked without each optional field on which no mutant depends."""
_WAIVERS = {"answers": ANSWERS, "applied": APPLYING}
"""The fields that a pass needs, each with the name by which a user does without it."""
_LACKING = {
    "answers": "reports of answers to clients (answers)",
    "applied": "reports of applied entries (applied)",
    "disk": "reports of pending writes (disk)",
    "redirect": "reports of the leader named to clients (redirect)",
}
"""The meanings of the optional fields, whose names alone could be taken for the Raft's features."""


def adapter_test_answer(result: SelfTest, visible: Visibility | None) -> Answer:
    """Return the verdict, the checks that ran, and the bugs that the adapter could not reveal."""
    no_fault = f"no fault of the adapter in {len(result.steps):,} steps; its Raft was not checked"
    advice = ""
    if result.failed_step and not result.failure:
        advice = "this may be a bug of the Raft: raft-ref conform --stop-at-first shows a short run"
    return Answer(
        verdict=result.verdict,
        headline=str(result.failure or "; ".join(result.shortfalls) or no_fault),
        replay=failure_replay(result.failure) if result.failure else None,
        caveats=[
            *(_visibility_rows(visible) if visible else ()),
            *(("warning", warning) for warning in result.warnings),
        ],
        advice=advice,
        sections=[Section(rows=[*_rows(result)], is_shown=True)],
    )


def _rows(result: SelfTest) -> Iterator[Row]:
    """Yield rows on the adapter, on what the test exercised, and on each check's result."""
    command = describe_command(result.adapter)
    yield "adapter", command if result.init is None else f"{result.init.name} ({command})"
    yield "features", ", ".join(sorted(result.init.features)) if result.init else ""
    for setting in result.init.settings if result.init else ():
        yield "setting", _describe_setting(setting)
    yield "events", ", ".join(f"{name} ({count})" for name, count in result.events.items())
    yield "messages", ", ".join(kind for kind, is_read in result.kinds.items() if is_read)
    unread = ", ".join(kind for kind, is_read in result.kinds.items() if not is_read)
    yield "other kinds", unread and f"{unread}: delivered, but no rule reads them"
    yield from ((name, CHECKS[name]) for name in result.passed)
    is_partial = result.init is not None and PARTIAL_FINGERPRINTS in result.init.provided
    if is_partial:
        yield "fingerprint", "declared as partial, so explorations are skipped"
    yield "five servers", result.five_servers
    if result.verdict == "passed" and result.init:
        yield from _simulation_rows(result, result.init.simulation_speed)
    if result.failure is not None:
        checks = [name for name in CHECKS if not (is_partial and name == "fingerprint")]
        if not_passed := checks[len(result.passed) :]:  # the checks run in this order
            yield not_passed[0], "FAILED"
        # A failed comparison has already named the step and the fields.
        if not_passed[:1] != ["isolation"] and not isinstance(result.failure, NotDeterministic):
            yield "request", result.failure.request
            yield "reply", result.failure.reply
        yield from (("stderr", line) for line in result.failure.stderr)
        yield remedy_row(result.failure)


def _simulation_rows(result: SelfTest, declared: int) -> Iterator[Row]:
    """Yield whether the adapter simulates, and advice if it is far below its ``declared`` speed. To
    *simulate* is to take random runs by itself, which the checker can replay."""
    if not declared:
        text = "not declared (optional); new skeletons in Go, Rust and Java have this faster search"
    elif not result.replayed_steps:
        text = "not used: it needs current_term, role, log, commit_index and election_timeout"
    else:
        replayed = f"a replay of {result.replayed_steps:,} steps does the same"
        text = f"{replayed}; it declares {declared:,} steps a second"
    yield "simulation", text
    if result.low_speed and target_of(result.adapter).has_own_adapter:
        measured = f"only {ceil(result.low_speed):,} steps a second"
        yield "speed", f"{measured}: declare that as its simulation speed, or conform will be slow"


def _describe_setting(setting: SettingPart) -> str:
    """Return the option of a setting, its meaning, and its values."""
    name = "" if setting.name == setting.option else setting.name
    meaning = ": ".join(filter(None, (name, setting.about)))
    values = [f"default {setting.default}", *map(" ".join, setting.presets.items())]
    values += [f"drawn from {', '.join(dict.fromkeys(setting.draw))}"] if setting.draw else []
    return f"{setting.option}{meaning and f' ({meaning})'}: {'; '.join(values)}"


def _visibility_rows(visible: Visibility) -> Iterator[Row]:
    """Yield how many mutants the adapter can show, and which each missing capability hides."""
    shown = visible.known - len(visible.invisible)
    count = f"{shown} of the {visible.known} mutants"
    yield "can show", f"{count}: typical mistakes, if a run reaches them (raft-ref mutants list)"
    for name, bugs in visible.costs.items():
        examples = f", such as {bugs[0]}" if bugs else ""
        hidden = f"{len(bugs) or 'none'} of them{examples}"
        capability = _LACKING.get(name, name)
        text = f"{capability}, which hides {_HIDDEN_WITHOUT.get(name, hidden)}"
        if name in _WAIVERS:
            text += f"; without them, conform passes only with {OPTION} {_WAIVERS[name]}"
        yield "lacks", text
