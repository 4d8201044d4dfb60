"""The code that judges, divided into the packages that each have a score."""

from __future__ import annotations

from pathlib import Path

from tests.support.paths import ROOT

_EXTENSIONS = ("disk", "elections", "leases", "membership", "reads", "replication", "snapshots")
_FINDINGS = ("confirm", "finding", "result")
_CONFIRMING = ("escalation", "potential_violations", "replay", "witness")
_LIVENESS_RESULTS = ("known", "mutants", "step_bugs", "table", "report", "text")
_CONSEQUENCES = ("consequence", "lesser_consequences", "severity")
_PLAN_RESULTS = ("junit", "measure", "plan_table", "report", "text")
_ACCEPTING = (
    *("findings", "runs/against"),
    *("stepped/servers/against.py", "stepped/confirming/signatures.py"),
    *("targets/base.py", "targets/loaders/library_base.py"),
    *("targets/known_bugs.py", "plan/baseline.py"),
    *("recorded/threaded/against.py", "recorded/threaded/tally.py"),
    *("cli/against.py", "cli/baseline.py", "conform/baseline.py", "conform/known_bugs.py"),
)
"""The code that decides whether a finding is known, and so may turn a failure into a pass."""

OWNERS: dict[str, str | None] = {
    "model_check/kernel": "kernel",
    "model_check/kernel/engine": "engine",
    "model_check/raft": "system",
    "model_check/raft/mutants": None,  # wrong on purpose
    "model_check/raft/strategies": None,  # inputs of tests
    "model_check/liveness": "system",
    "model_check/liveness/adapter.py": "learning",
    **{f"model_check/liveness/{name}.py": None for name in _LIVENESS_RESULTS},
    "spec": "properties",
    "spec/monitor": "monitor",
    "spec/observation": "monitor",
    "spec/rules": "rules",
    "spec/rule_forms.py": "rules",
    "spec/rule_text.py": "rules",
    "raft_ref/extensions": "extensions",
    "spec/extensions": "extensions",
    **{f"spec/extensions/{name}/evidence.py": "monitor" for name in ("disk", "elections", "reads")},
    "spec/observation/extensions/compaction.py": "monitor",
    "spec/extensions/leases/clocks.py": "properties",
    **{f"spec/extensions/{name}/milestones.py": "properties" for name in _EXTENSIONS},
    "spec/most_general": "most_general",
    "model_check/raft/most_general.py": "most_general",
    "model_check/runs": "playing",
    "model_check/targets": "playing",
    "model_check/stateful": "playing",
    "model_check/stepped": "playing",
    "model_check/stepped/confirming": "learning",
    **{f"model_check/stepped/confirming/{name}.py": "confirming" for name in _FINDINGS},
    "model_check/stepped/exploring": "learning",
    **{f"model_check/stepped/exploring/{name}.py": "confirming" for name in _CONFIRMING},
    "model_check/stepped/protocol": "protocol",
    "model_check/encoding": "protocol",
    "model_check/stepped/self_test": "protocol",
    "model_check/adapters": None,  # runs inside the program under test
    "model_check/recorded/traces": "traces",
    **{f"model_check/recorded/traces/{name}.py": None for name in ("report", "text")},
    "model_check/stepped/vectors": "vectors",
    "model_check/linearizability": "linearizability",
    "spec/proof": "obligations",
    "spec/proof/actions": "actions",
    "spec/proof/guards": "guards",
    "spec/proof/logic": "solvers",
    "model_check/proof": "solvers",
    **{f"model_check/proof/{name}.py": None for name in ("report", "text")},
    "model_check/proof/interpreter": "symbolic",
    "model_check/recorded": "wiretap",
    **{f"model_check/{path}": "accepting" for path in _ACCEPTING},
    "model_check/runs/healing": "healing",
    "model_check/findings/stall.py": "healing",
    "model_check/runs/consequences": "consequences",
    **{f"model_check/findings/{name}.py": "consequences" for name in _CONSEQUENCES},
    "model_check/plan": "plan",
    **{f"model_check/plan/{name}.py": None for name in _PLAN_RESULTS},
    "model_check/cli/exit_codes.py": "plan",
    "model_check/conform/outcome.py": "plan",
    "model_check/conform/stepped.py": "plan",
}
"""A file belongs to the package of the longest of these paths that contains it."""

PACKAGES = tuple(dict.fromkeys(name for name in OWNERS.values() if name is not None))

SOURCE_FOLDERS = ("model_check", "raft_ref", "spec")
OTHER_TIERS = ("tests/integration/", "tests/slow/")
"""The tests that ``pytest tests`` does not run. They kill no fault."""

COMPILED = ("model_check/kernel/engine/", "model_check/kernel/graphs/")
"""The directories with functions that numba compiles."""


def files_of(package: str) -> list[str]:
    """The source files of a package, relative to the root of the project."""
    paths = (path for folder in SOURCE_FOLDERS for path in (ROOT / folder).rglob("*.py"))
    files = (path.relative_to(ROOT) for path in paths)
    return sorted(path.as_posix() for path in files if _package_of(path) == package)


def _package_of(file: Path) -> str | None:
    enclosing = (path.as_posix() for path in (file, *file.parents))
    return next((OWNERS[path] for path in enclosing if path in OWNERS), None)
