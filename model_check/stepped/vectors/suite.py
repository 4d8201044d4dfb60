"""Generates test vectors: inputs with the answers of raft-ref's own Raft, for tests in any
language.

Within small bounds, `make_suite` covers every step that a single server can take, up to renaming,
and has runs of the cluster that lead to these steps (`model_check.raft.cover`). It adds the runs
that expose the *mutants*, the planted bugs. `cases` turns them into test cases.
"""

import re
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from importlib.metadata import version

import msgspec

from model_check.kernel.explore import Figures, ignore
from model_check.kernel.interning import Memo
from model_check.raft.bounds import Bounds
from model_check.raft.cover import cover
from model_check.raft.runs.stored import recorded_runs
from model_check.raft.system import RaftAction
from model_check.stepped.vectors.bugs import BUGS, bugs_within
from model_check.stepped.vectors.cases import CaseMaker, cluster_of, rules_within
from model_check.stepped.vectors.format import (
    FORMAT_VERSION,
    README,
    SCHEMA,
    STEP_FILE,
    TRACE_FILE,
    Case,
    CountsPart,
    Envelope,
    FlagPart,
    GeneratorPart,
    PlacePart,
    StepCase,
    StepCaseFile,
    TraceCase,
    TraceCaseFile,
    VectorFile,
    VectorRulePart,
    bounds_part,
    features_in,
    text_of,
)
from raft_ref import Config
from spec import formats

_LINK_INTO_SOURCE = re.compile(rf"\[([^]]*)\]\((?!https:|{re.escape(SCHEMA)})[^)]*\)")


@dataclass(frozen=True)
class Suite:
    """The cases within some bounds."""

    steps: StepCaseFile
    traces: TraceCaseFile

    @property
    def files(self) -> dict[str, VectorFile]:
        """The files with cases, by name."""
        return {STEP_FILE: self.steps, TRACE_FILE: self.traces}

    def as_of(self, release: str) -> Suite:
        """This suite, naming another version of raft-ref as its generator."""
        generator = msgspec.structs.replace(self.steps.generator, version=release)
        return Suite(
            msgspec.structs.replace(self.steps, generator=generator),
            msgspec.structs.replace(self.traces, generator=generator),
        )

    @property
    def texts(self) -> dict[str, bytes]:
        """The text of each file by name: the cases, their schema, and the page for readers."""
        return {
            **{name: text_of(file) for name, file in self.files.items()},
            SCHEMA: formats.schema_text("vectors").encode(),
            README: _page().encode(),
        }


def make_suite(bounds: Bounds, on_progress: Callable[[Figures], None] = ignore) -> Suite:
    """Make the cases that cover the local steps of the core within ``bounds``."""
    cases = _Cases()
    makers = Memo(CaseMaker)
    for run in cover(bounds, on_progress):
        cases.add(makers[cluster_of(bounds)], run)
    covering = len(cases.steps), len(cases.traces)
    for name, bug in bugs_within(bounds).items():
        cases.add(makers[cluster_of(bug.bounds)], recorded_runs()[name])
    of_steps = _envelope(bounds, cases.steps, covering[0])
    of_traces = _envelope(bounds, cases.traces, covering[1])
    return Suite(
        StepCaseFile(**msgspec.structs.asdict(of_steps), cases=cases.steps),
        TraceCaseFile(**msgspec.structs.asdict(of_traces), cases=cases.traces),
    )


def _page() -> str:
    """The page of the format, without links to files that are not written beside it."""
    page = formats.page("vectors")
    return _LINK_INTO_SOURCE.sub(r"\1", page.replace(f"(schemas/{SCHEMA})", f"({SCHEMA})"))


class _Cases:
    """The cases of the runs that were added, in the order of adding."""

    def __init__(self) -> None:
        self._named: set[tuple[Config, str]] = set()
        self._traced: set[str] = set()
        self.steps: list[StepCase] = []
        self.traces: list[TraceCase] = []

    def add(self, maker: CaseMaker, run: Iterable[RaftAction]) -> None:
        """Add ``run``, and each of its steps that is new up to renaming."""
        taken = maker.taken(run)
        trace = maker.trace(taken)
        if trace.id in self._traced:
            return
        self._traced.add(trace.id)
        self.traces.append(trace)
        for number, each in enumerate(taken):
            name = maker.name(each)
            if name not in self._named:
                self._named.add(name)
                self.steps.append(maker.step(each, PlacePart(trace=trace.id, action=number)))


# --- the envelope ----------------------------------------------------------------------------


def _envelope(bounds: Bounds, cases: Sequence[Case], covering: int) -> Envelope:
    rules = Counter(rule for case in cases for rule in case.rules)
    flags = Counter(flag for case in cases for flag in case.flags)
    return Envelope(
        schema=SCHEMA,
        schema_version=FORMAT_VERSION,
        features=features_in(cases),
        generator=GeneratorPart(name="raft-ref", version=version("raft-ref")),
        bounds=bounds_part(bounds),
        counts=CountsPart(
            cases=len(cases),
            covering=covering,
            rules={rule.id: rules[rule.id] for rule in rules_within(bounds)},
            flags={name: flags[name] for name in bugs_within(bounds)},
        ),
        flags={name: _flag(name) for name in bugs_within(bounds)},
        rules={
            rule.id: VectorRulePart(statement=rule.statement, citation=rule.citation)
            for rule in rules_within(bounds)
        },
    )


def _flag(name: str) -> FlagPart:
    bug = BUGS[name]
    return FlagPart(
        title=bug.title,
        explanation=bug.explanation,
        figure_2=bug.rule,
        breaks=bug.breaks,
        violates=list(bug.expected),
        seen_in=list(bug.seen_in),
    )
