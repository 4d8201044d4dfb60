"""Checks that a directory of test vectors is right and up to date, for ``raft-ref vectors``.

Each case has an input, and the answer that raft-ref's own Raft (the *core*) gave to it.
`check_suite` gives the input to the core again. If all answers agree, it makes the suite anew
within the same bounds, and compares the two.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence

import msgspec

from model_check.kernel.explore import Figures, ignore
from model_check.stepped.vectors.format import (
    STEP_FILE,
    Case,
    StepCase,
    TraceCase,
    VectorFile,
    answer_of,
    data_of,
    id_of,
    step_id,
)
from model_check.stepped.vectors.paths import PathCase
from model_check.stepped.vectors.reading import Problem, Written
from model_check.stepped.vectors.suite import make_suite
from raft_ref import Transition, step
from raft_ref.codec import CodecError, decode_config, decode_event, decode_state, dumps
from spec.property_forms import AtMost


def wrong_cases(written: Written) -> Iterator[Problem]:
    """The cases to which the core gives another answer, or that have the wrong id."""
    for name, file in written.files.items():
        yield from wrong_answers(name, file.cases)
    yield from _unreached_bounds(written)


def wrong_answers(name: str, cases: Sequence[Case | PathCase]) -> Iterator[Problem]:
    """Describe the ``cases`` of the file ``name`` that the core answers differently."""
    for case_id, count in Counter(case.id for case in cases).items():
        if count > 1:
            yield Problem(name, case_id, f"{count} cases have this id")
    for case in cases:
        due = (
            step_id(case.config, case.pre, case.event)
            if isinstance(case, PathCase)
            else id_of(case)
        )
        if case.id != due:
            yield Problem(name, case.id, f"its contents have the id {due}")
        try:
            what = _wrong_trace(case) if isinstance(case, TraceCase) else _wrong_step(case)
        except CodecError as error:
            what = str(error)
        except Exception as error:  # no case of ours makes the core fail
            what = f"the core fails on it: {type(error).__name__}: {error}"
        if what is not None:
            yield Problem(name, case.id, what)


def _unreached_bounds(written: Written) -> Iterator[Problem]:
    """The bounds that no case comes near. To explore them might never end."""
    bounds = written.bounds
    cases = [case for case in written.files[STEP_FILE].cases if isinstance(case, StepCase)]
    # With limits on the events of a run, a bound may be out of reach.
    if not cases or any(isinstance(limit, AtMost) for limit in bounds.limits) or bounds.script:
        return
    try:
        states = [decode_state(data_of(case.post)) for case in cases]
        servers = max(len(decode_config(data_of(case.config)).servers) for case in cases)
    except CodecError:  # it has been reported
        return
    reached = {
        "servers": servers,
        "max_term": max(state.current_term for state in states),
        # If no case has an entry, as with a cluster that never appends, this bound is not judged.
        "max_log": max(state.log.last_index for state in states) or bounds.max_log,
    }
    for name, most in reached.items():
        if getattr(bounds, name) > most:
            what = f"bounds: {name} is {getattr(bounds, name)}, but no case goes beyond {most}"
            yield Problem(STEP_FILE, None, what)


def _wrong_step(case: StepCase | PathCase) -> str | None:
    """Describe how the core's answer differs from the answer in ``case``."""
    config = decode_config(data_of(case.config))
    pre = decode_state(data_of(case.pre))
    event = decode_event(data_of(case.event))
    return _difference(step(config, pre, event), answer_of(case))


def _wrong_trace(case: TraceCase) -> str | None:
    """Describe the first answer of the core that differs from the answer in ``case``."""
    configs = [decode_config(data_of(config)) for config in case.configs]
    states = [decode_state(data_of(state)) for state in case.initial]
    if len(states) != len(configs):
        return f"there are {len(configs)} servers, but {len(states)} initial states"
    for number, action in enumerate(case.actions):
        if action.node > len(configs):
            return f"action {number}: there is no server {action.node}"
        index = action.node - 1
        event = decode_event(data_of(action.event))
        answer = step(configs[index], states[index], event)
        what = _difference(answer, answer_of(action))
        if what is not None:
            return f"action {number}: {what}"
        states[index] = answer.state
    return None


def _difference(answer: Transition, written: Transition) -> str | None:
    if answer.state != written.state:
        return f"post: the core says {dumps(answer.state)}, the case {dumps(written.state)}"
    if answer.outputs != written.outputs:
        return f"outputs: the core says {_shown(answer)}, the case {_shown(written)}"
    return None


def _shown(answer: Transition) -> str:
    return f"[{', '.join(map(dumps, answer.outputs))}]"


def check_suite(written: Written, on_progress: Callable[[Figures], None] = ignore) -> list[Problem]:
    """The faults of a suite.

    If the core answers all cases as they say, these are the differences from the suite that would
    be written now within the same bounds. It may name another version of raft-ref.
    """
    problems = list(wrong_cases(written))
    if problems:
        return problems
    suite = make_suite(written.bounds, on_progress).as_of(
        written.files[STEP_FILE].generator.version
    )
    for name, due in suite.files.items():
        problems += _differences(name, written.files[name], due)
    for name, text in suite.texts.items():
        if not problems and written.texts[name] != text:
            problems.append(
                Problem(name, None, "these are not the bytes that this version would write")
            )
    return problems


def _differences(name: str, file: VectorFile, due: VectorFile) -> Iterator[Problem]:
    """The cases and the fields of the envelope that would be written differently now."""
    cases = {case.id: case for case in file.cases}
    due_cases = {case.id: case for case in due.cases}
    for case_id in due_cases:
        if case_id not in cases:
            yield Problem(name, case_id, "this case is missing")
    for case_id, case in cases.items():
        if case_id not in due_cases:
            yield Problem(name, case_id, "this version would not write this case")
            continue
        for field in _differing(case, due_cases[case_id]):
            yield Problem(name, case_id, f"{field} is not what this version would write")
    for field in _differing(file, due):
        if field != "cases":
            yield Problem(name, None, f"{field} is not what this version would write")


def _differing(found: Case | VectorFile, due: Case | VectorFile) -> list[str]:
    """The fields in which two files, or two cases, differ."""
    first, second = msgspec.structs.asdict(found), msgspec.structs.asdict(due)
    return [field for field in second if first[field] != second[field]]
