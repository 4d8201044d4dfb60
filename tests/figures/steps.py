"""The measurements. Each runs raft-ref as a user would, and takes at most a few minutes."""

import os
import shlex
import sys
from collections.abc import Callable, Mapping
from contextlib import chdir
from functools import partial
from statistics import median
from tempfile import TemporaryDirectory
from typing import NamedTuple
from unittest import mock

import msgspec

from model_check.bench.installations import THIS, BenchFailed, timed
from model_check.bench.libraries import timed_check
from model_check.bench.real_bugs.corpus import RealBug, select_bugs
from model_check.bench.report import BenchReport, BugsBenchReport
from model_check.building.catalogue import libraries
from tests.figures.record import Record, Values
from tests.support.paths import ROOT

QUICK = "conform --depth quick --seed 0"
BARE = f"{QUICK} --allow-untested answers,applying"
"""For a Raft without clients and without a state machine."""
ENGINES = "bench --size small --against-tlc"
BUGS = "bench bugs --seed 0"

CORE = {"quick": "check --depth quick", "default": "check"}
LIBRARIES = {name: f"{name}@{each.versions[0]}" for name, each in libraries().items()} | {
    "hashicorp-raft": "hashicorp-raft@1.7.3"  # the release of its real bugs
}
EXAMPLES = {
    "go": "--lang go",
    "rust": "--lang rust",
    "goroutines": "--lang go --threads",
    "program": "--program",
}
"""The options of ``adapter new``, by kit."""
SCRIPTS = {
    "asyncio": "tests/peers/asyncio_raft/tiny.py",
    "threads": "tests/peers/threaded_raft/adapter.py Calls",
}
SAMPLE = [(library, bug) for library, bug in select_bugs() if bug.commit >= "8"]
"""The bugs of the sample that was drawn from the hashes that begin with 8 to f."""


class Step(NamedTuple):
    """One measurement."""

    method: str
    measure: Callable[[Record], Values]
    """Gets the figures that have been measured on this source. Raises `BenchFailed`."""
    is_summary: bool = False
    """Whether it only sums up other figures, and so must follow each change of them."""

    def run(self, current: Record) -> Values:
        """Measure this clone, whatever is installed, in an empty directory."""
        with (
            TemporaryDirectory(prefix="raft-ref-") as directory,
            chdir(directory),
            mock.patch.dict(os.environ, PYTHONPATH=str(ROOT)),
        ):
            return self.measure(current)


def _words(arguments: str) -> list[str]:
    return [*THIS, *shlex.split(arguments)]


def _prepare(arguments: str) -> None:
    done = timed(_words(arguments))
    if done.exit_code:
        raise BenchFailed(f"raft-ref {arguments}: exit code {done.exit_code}: {done.complaint}")


def _report[ReportT](arguments: str, kind: type[ReportT]) -> ReportT:
    done = timed(_words(f"{arguments} --json -"))
    try:
        return msgspec.json.decode(done.output, type=kind)
    except msgspec.DecodeError as error:
        problem = f"exit code {done.exit_code}: {done.complaint or error}"
        raise BenchFailed(f"raft-ref {arguments} gave no report ({problem})") from None


def _cost(arguments: str) -> Values:
    done, peak = timed_check(_words(arguments))
    return {
        "seconds": round(done.seconds),
        "processor_seconds": round(done.processor_seconds),
        "gib": round(peak / 2**30, 2),
    }


def _cost_without_build(arguments: str) -> Values:
    timed(_words(f"{arguments} --budget 0.1s"))  # only builds: a budget does not end a build
    return _cost(arguments)


def engines(_: Record) -> Values:
    """The engines and TLC on the largest search that all of them complete."""
    report = _report(ENGINES, BenchReport)
    largest = max(report.against_tlc, key=lambda each: each.states)
    speedups = {
        each.symmetry: each.speedup
        for each in report.measurements
        if (each.configuration, each.engine, each.workers) == (largest.configuration, "compiled", 1)
    }
    return {
        "states": largest.states,
        "times_tlc": round(largest.ratio),
        "times_reference": round(speedups[False]),
        "times_reference_with_symmetry": round(speedups[True]),
        "seconds": round(largest.seconds, 3),
        "tlc_seconds": round(largest.tlc_seconds, 1),
    }


def core(arguments: str, _: Record) -> Values:
    _prepare("check --max-term 1 --servers 2 --engine compiled")  # compiles the engine
    return _cost(arguments)


def library(name: str, _: Record) -> Values:
    return _cost_without_build(f"{QUICK} --library {name}")


def example(options: str, _: Record) -> Values:
    _prepare(f"adapter new {options}")
    return _cost_without_build(QUICK)


def script(command: str, _: Record) -> Values:
    return _cost(f"{BARE} -- {shlex.quote(sys.executable)} {shlex.quote(str(ROOT))}/{command}")


def real_bug(commit: str, _: Record) -> Values:
    """One bug of the sample. An inconclusive check counts as a miss, and is marked."""
    (result,) = _report(f"{BUGS} {commit}", BugsBenchReport).results
    if not result.processor_seconds:  # the build failed, or the check wrote no report
        raise BenchFailed(f"{result.outcome}: {'; '.join(result.details)}")
    mark = {"inconclusive": 1} if result.outcome == "inconclusive" else {}
    found = int(result.outcome == "found")
    return {"found": found, "processor_seconds": result.processor_seconds, **mark}


def _results(current: Record) -> list[tuple[str, RealBug, Values]]:
    if missing := [bug.commit for _, bug in SAMPLE if f"bugs/{bug.commit}" not in current]:
        raise BenchFailed(f"needs all bugs of the sample; not measured: {', '.join(missing)}")
    return [(name, bug, current[f"bugs/{bug.commit}"].values) for name, bug in SAMPLE]


def rate(current: Record) -> Values:
    """The bugs of the sample that were found."""
    found = [values["found"] for *_, values in _results(current)]
    grave = [values["found"] for _, bug, values in _results(current) if bug.is_grave]
    return {
        "bugs": len(found),
        "found": sum(found),
        "grave_bugs": len(grave),
        "grave_found": sum(grave),
    }


def time_to_a_bug(current: Record) -> Values:
    """The median time to the sample's grave bugs in etcd raft and raft-rs."""
    times = [
        values["processor_seconds"]
        for name, bug, values in _results(current)
        if name in ("etcd-raft", "raft-rs") and bug.is_grave and values["found"]
    ]
    if not times:
        raise BenchFailed("no grave bug of etcd raft or raft-rs was found")
    return {"found": len(times), "median_processor_seconds": round(median(times), 1)}


STEPS: Mapping[str, Step] = {
    "engines/speed": Step(ENGINES, engines),
    **{f"core/{name}": Step(words, partial(core, words)) for name, words in CORE.items()},
    **{
        f"libraries/{name}": Step(f"{QUICK} --library {release}", partial(library, release))
        for name, release in LIBRARIES.items()
    },
    **{
        f"kits/{name}": Step(f"adapter new {options}; {QUICK}", partial(example, options))
        for name, options in EXAMPLES.items()
    },
    **{
        f"kits/{name}": Step(f"{BARE} -- python {path}", partial(script, path))
        for name, path in SCRIPTS.items()
    },
    **{
        f"bugs/{bug.commit}": Step(f"{BUGS} {bug.commit}", partial(real_bug, bug.commit))
        for _, bug in SAMPLE
    },
    "bugs/rate": Step(BUGS, rate, is_summary=True),
    "bugs/time": Step(BUGS, time_to_a_bug, is_summary=True),
}
"""By the name of their figure, in the order in which they run."""
