"""Harmless mutants of the catalogue, written as a user's own code."""

from pathlib import Path

from model_check.raft.mutants.catalogue import ALL_MUTANTS

KEEPS_VOTE = "vote-kept-in-higher-term"
RETRIES = "candidate-retries-without-pre-vote"


def as_own_mutant(directory: Path, *names: str) -> str:
    """Write a file with the changes of these mutants, and return the value for ``--mutant``."""
    lines = {
        change.original.__name__: f"ALL_MUTANTS[{name!r}].substitutions[{place}].replacement"
        for name in names
        for place, change in enumerate(ALL_MUTANTS[name].substitutions)
    }
    source = "".join(f"{function} = {value}\n" for function, value in lines.items())
    path = directory / "mine.py"
    path.write_text(f"from model_check.raft.mutants.catalogue import ALL_MUTANTS\n{source}")
    return f"{path}:{','.join(lines)}"
