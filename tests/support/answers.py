"""Commands with their default answers. Other tests get the verbose text; see ``conftest.py``."""

import re
import shlex
from pathlib import Path

import pytest

from model_check.cli.main import run
from model_check.output.text import answer_text


@pytest.fixture
def answer(monkeypatch, tmp_path, capsys):
    """Runs a command, requires its exit code and the shape of its answer, and returns that."""
    monkeypatch.delenv("RAFT_REF_VERBOSE")
    # Not by XDG_CACHE_HOME, which would take the compilers' caches away, too.
    cache = tmp_path / ".cache/raft-ref"
    monkeypatch.setattr("model_check.support.user_cache.user_cache", lambda: cache)

    def answered(code, words, *more):
        assert run([*shlex.split(words), *map(str, more)]) == code
        text = capsys.readouterr().out
        assert len(text.splitlines()) <= (40 if code or "\n[1] " in text else 24), text
        assert max(map(len, text.replace(str(tmp_path), "~").splitlines())) <= 100, text
        assert not re.search(r"\b(ladder|rung|departure|promise)s?\b", text), text
        assert code != 4 or "\n  next " in text, text
        return text

    return answered


def verbose_text(answer):
    """What ``--verbose`` prints of an `Answer`."""
    return "\n".join(answer_text(answer, is_capped=False).lines)


def flat(text):
    return " ".join(text.split())


def replay_in(text):
    """The arguments of the replay command, as a shell passes them."""
    command = re.search(r"^  replay +(.*)", text.replace("\\\n", ""), re.MULTILINE)[1]
    if command.startswith("sh "):
        command = Path(shlex.split(command)[1]).expanduser().read_text()
    return [str(Path(it).expanduser()) if it[0] == "~" else it for it in shlex.split(command)[1:]]


def details_in(text):
    return Path(re.search(r"^  details +(.*)", text, re.MULTILINE)[1]).expanduser().read_text()
