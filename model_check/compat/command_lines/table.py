"""The old forms of each command. Its rows are applied in their order."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from model_check.compat.command_lines.forms import (
    DIRECTORY,
    FILE,
    MaxSeconds,
    NowSubcommand,
    OldForm,
    PlotOption,
    RenamedValues,
    WithoutEffect,
)
from model_check.compat.command_lines.moved_schedules import MovedSchedule
from model_check.compat.renamed_ids import RENAMED_INVARIANTS, RENAMED_MUTANTS

_ENGINE = RenamedValues("--engine", {"auto": "compiled"}, ("auto", "compiled", "reference"))
_PROFILE = RenamedValues(
    "--profile",
    {"pysyncobj": "paper"},
    remark="the profile pysyncobj was wrong: it tolerated the removal of entries that do not "
    "conflict, which can lose committed ones, so the rules of the paper apply",
    may_be_file=True,
)
_PROFILE_CHOICES = replace(_PROFILE, choices=("etcd", "paper", "pysyncobj"))
_MUTANT = RenamedValues("--mutant", RENAMED_MUTANTS)
_MUTANT_ID = RenamedValues("--id", RENAMED_MUTANTS)
_SHOW = WithoutEffect(
    "--show",
    lambda line: (
        line.value_of("--json") == "-" and line.value_of("--show") in ("mermaid", "pytest")
    ),
    "with --json -",
)
_OF_EXPLORATION = (
    *("--max-term", "--max-log", "--values", "--restarts", "--heartbeats", "--only-timeout"),
    *("--max-election-timeouts", "--max-heartbeats", "--max-client-requests", "--max-restarts"),
    *("--script", "--eager", "--search", "--width", "--max-states", "--max-memory", "--table"),
)

OLD_FORMS: Mapping[str, Sequence[OldForm]] = {
    "check": (
        NowSubcommand("--replay", "check replay", FILE),
        MaxSeconds(),
        _SHOW,
        _ENGINE,
        _MUTANT,
        _PROFILE,
    ),
    "conform": (
        NowSubcommand("--explore", "conform explore", takes_along=_OF_EXPLORATION),
        NowSubcommand("--replay", "conform replay", FILE),
        MovedSchedule("conform replay"),
        MaxSeconds(),
        _SHOW,
        _ENGINE,
        _PROFILE_CHOICES,
    ),
    "conform play": (_PROFILE,),
    "conform explore": (_PROFILE,),
    "conform replay": (MovedSchedule("conform replay"), _PROFILE),
    "schedule": (MovedSchedule("schedule"), _MUTANT, _PROFILE),
    "explore": (MovedSchedule("explore", "--replay"),),
    "trace": (MaxSeconds(), _PROFILE_CHOICES),
    "linearizable": (MaxSeconds(),),
    "mutants": (
        NowSubcommand("--list", "mutants list"),
        MaxSeconds(is_per_search=True),
        _MUTANT_ID,
    ),
    "mutants list": (_MUTANT_ID,),
    "rules": (
        NowSubcommand("--sufficient", "rules sufficient"),
        NowSubcommand("--necessary", "rules necessary"),
        NowSubcommand("--profiles", "rules profiles"),
        MaxSeconds(is_per_search=True),
    ),
    "prove": (
        NowSubcommand("--possible", "prove satisfiable"),
        MaxSeconds(),
        RenamedValues("--without-invariant", RENAMED_INVARIANTS),
    ),
    "vectors": (NowSubcommand("--check", "vectors check", DIRECTORY),),
    "cluster run": (MaxSeconds(),),
    "bench": (
        NowSubcommand(
            "--cluster",
            "bench cluster",
            takes_along=("--clients", "--seconds"),
            remark="it no longer measures PySyncObj for comparison",
        ),
        PlotOption(),
        WithoutEffect("--size", lambda line: line.command != "bench", "with --cluster"),
        WithoutEffect("--clients", lambda line: line.command == "bench", "without --cluster"),
        WithoutEffect("--seconds", lambda line: line.command == "bench", "without --cluster"),
    ),
}
"""By the command as it is typed."""

EXPLORING = ("check", "conform explore", "mutants", "rules sufficient", "rules necessary")
"""The commands that load the compiled engine, which did not count against ``--max-seconds``."""
