"""The file of a module's known answers, and short forms of long answers."""

from __future__ import annotations

import hashlib
import json
import os
from pathlib import Path

RECORD = "RAFT_REF_NEW_ANSWERS"
"""The variable with a directory to which answers are written, instead of being compared."""


def compare(path: Path, name: str, lines: list[str]) -> None:
    """Assert that ``lines`` are the answer ``name`` in the file. With `RECORD`, write it."""
    if RECORD in os.environ:
        path = Path(os.environ[RECORD], path.name)
    answers = json.loads(path.read_text("utf-8")) if path.exists() else {}
    if RECORD in os.environ:
        answers[name] = lines
        text = json.dumps(answers, indent=1, ensure_ascii=False, sort_keys=True)
        path.write_text(text + "\n", "utf-8")
    advice = f"if the change is deliberate: python -m tests.regenerate known-answers {path.stem}"
    assert lines == answers.get(name), advice


def digest(items) -> str:
    """The number of ``items``, and a hash of their text."""
    texts = [*map(str, items)]
    return f"{len(texts)} #{hashlib.sha256(json.dumps(texts).encode()).hexdigest()[:10]}"


def listed(mapping) -> str:
    """A mapping on one line, in the order of its keys."""
    return ", ".join(f"{key} {value}" for key, value in sorted(mapping.items())) or "none"
