"""Writes a counterexample of ``raft-ref prove core`` as Python, which takes its run again."""

import raft_ref
from model_check.proof.core.replay import RuleBreach, as_python
from model_check.proof.core.result import CoreProof


def pytest_text(proof: CoreProof, breach: RuleBreach) -> str:
    """A test that fails as long as the run breaks the rule."""
    title = (breach.rule or "no-exception").lower().replace("-", "_")
    return _program(proof, breach, f"def test_{title}():", "assert {} is None")


def script_text(proof: CoreProof, breach: RuleBreach) -> str:
    """A program that takes the run again, and exits with 1 as long as it breaks a rule."""
    ending = (
        "found = {}\n"
        '    print("violated: " + found if found else "passed: the run breaks no rule")\n'
        "    raise SystemExit(1 if found else 0)\n"
    )
    return _program(proof, breach, 'if __name__ == "__main__":', ending)


def _program(proof: CoreProof, breach: RuleBreach, opening: str, ending: str) -> str:
    """Python with one block, which has the run. ``ending`` has a place for the call."""
    config = as_python(breach.config)
    events = [as_python(each) for each in breach.events]
    given = {"mutant": proof.subject.mutant, "core": proof.subject.core, "members": breach.members}
    given["disk"] = "async" if breach.disk == "async" else None
    options = "".join(f", {name}={as_python(value)}" for name, value in given.items() if value)
    options += ", own_quorums=True" * proof.subject.has_own_quorums
    texts = (config, options, *events)
    names = sorted(name for name in raft_ref.__all__ if any(f"{name}(" in it for it in texts))
    imports = [f"from raft_ref import {', '.join(names)}"]
    imports += ["from raft_ref.disk import WriteCompleted"] * ("WriteCompleted()" in events)
    return "\n".join(
        [
            f'"""Found by raft-ref prove: a step breaks {breach.rule or "its contract"}."""\n',
            "from model_check.proof.core.replay import first_breach",
            *imports,
            "\n",
            opening,
            f"    config = {config}",
            "    events = [",
            *(f"        {each}," for each in events),
            "    ]",
            "    " + ending.format(f"first_breach(config, events{options})"),
        ]
    )
