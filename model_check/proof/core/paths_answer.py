"""The `Answer` of ``raft-ref prove paths``, which tests the prover's interpreter.

For each path through the source of the core, the command seeks a *witness*: a concrete input on
which Python takes that path. Paths are listed one by one for each feature alone. With all features
together, they only cover each *outcome*: each way at a branch, and each statement.
"""

from collections import Counter
from collections.abc import Iterator, Sequence

from model_check.output.answer import Answer, Row, Section
from model_check.proof.core.report import CasePathsPart, ProvePathsReport
from model_check.proof.core.witnesses import ELEMENTS_OF_A_WITNESS, SERVERS_OF_A_WITNESS


def paths_answer(report: ProvePathsReport) -> Answer:
    """Return the answer: the paths that have a witness, and the cases in which some have none."""
    proved = [case for case in report.cases if case.part != "staged step"]
    paths = sum(case.paths for case in proved if case.cover == "paths")
    bounded = sum(not case.is_whole for case in proved)
    within = f"{len(SERVERS_OF_A_WITNESS)} servers and {ELEMENTS_OF_A_WITNESS} entries or reads"
    which = f"{paths:,} paths with up to {within}" if bounded else f"{paths:,} paths"
    headlines = {
        "holds": f"each of the {which} has a witness, on which Python agrees",
        "violated": "for some witnesses, Python does not agree with the interpreter",
        "unknown": f"{paths:,} paths have a witness, and there may be others",
    }
    caveats = [("stopped by", report.stopped_by or ""), *_faults(report.cases)]
    if bounded and report.verdict == "holds":
        exceptions = f"{bounded} of {len(proved)} cases"
        caveats.insert(0, ("larger ones", f"are proved to add none, but in {exceptions}"))
    return Answer(
        verdict=report.verdict,
        headline=headlines[report.verdict],
        caveats=caveats,
        sections=[Section(rows=[*_figures(report)])],
    )


def _figures(report: ProvePathsReport) -> Iterator[Row]:
    """Yield rows that count the paths by feature."""
    staged = [case for case in report.cases if case.part == "staged step"]
    proved = [case for case in report.cases if case.part != "staged step"]
    listed = [case for case in proved if case.cover == "paths"]
    together = [case for case in proved if case.cover == "outcomes"]
    if together or any(case.feature for case in listed):
        paths = Counter[str]()
        for case in listed:
            name = "the disk and contracts" if case.part == "other" else case.feature or "Figure 2"
            paths[name] += case.paths
        yield "paths", ", ".join(f"{name} {number:,}" for name, number in paths.items())
        yield "all features", _outcomes_text(together)
    else:
        yield "features", ", ".join(report.features) or "none: Figure 2"
    if staged:
        yield "with stages", f"{_outcomes_text(staged)} that legal inputs have"


def _outcomes_text(cases: Sequence[CasePathsPart]) -> str:
    outcomes = sum(case.outcomes for case in cases)
    paths = sum(case.paths for case in cases)
    return f"{paths:,} more have all {outcomes:,} outcomes of branches and statements"


def _faults(cases: Sequence[CasePathsPart]) -> Iterator[Row]:
    """Yield a row for each case that lacks a witness, or in which Python disagrees."""
    for case in cases:
        if case.without_witness or not case.paths:
            name = f"{case.name}, with {case.feature}" if case.feature else case.name
            yield "no witness", f"{max(case.without_witness, 1)} or more: {name}"
        for inputs in case.disagreements[:1]:
            yield "differs for", ", ".join(inputs)
