"""Finds out how Python runs an adapter, so that the prover can be started in the same way.

The adapter's command may be a shell's, or a wrapper such as ``uv run``. So it is not parsed: it is
started, and `raft_ref.adapter.serve` describes its process in a file.
"""

import json
import re
from collections.abc import Sequence
from contextlib import closing
from dataclasses import dataclass, replace
from pathlib import Path

from model_check.building.errors import TargetError
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.replies import InitOk
from raft_ref.adapter import LAUNCH_FILE

_FLAG_WITH_VALUE = re.compile(r"-[a-zA-Z]*?(?P<letter>[cmWX])(?P<value>.*)", re.DOTALL)


@dataclass(frozen=True, kw_only=True)
class PythonLaunch:
    """The process of an adapter in Python."""

    executable: str
    words: list[str]
    """All arguments of the interpreter, including its flags."""
    optimize: int
    """The number of its flags ``-O``, which remove assertions."""
    directory: str
    environment: dict[str, str]
    path: list[str]


def launch_of(adapter: Adapter, scratch: Path) -> tuple[PythonLaunch | None, InitOk]:
    """Start ``adapter``, and return its launch and its reply to ``init``. There is no launch unless
    it serves synchronous servers with `raft_ref.adapter.serve`.

    Raises:
        AdapterFailed: if it does not start.
    """
    file = scratch / "launch.json"
    command = "env", f"{LAUNCH_FILE}={file}", *adapter.command
    with closing(replace(adapter, command=command).start()) as cluster:
        init = cluster.init
    launch = PythonLaunch(**json.loads(file.read_bytes())) if file.exists() else None
    file.unlink(missing_ok=True)  # the environment may have credentials
    return launch, init


def program_arguments(words: Sequence[str]) -> list[str]:
    """Return the arguments of a Python interpreter, without the flags before its program.

    >>> program_arguments(["-u", "-X", "dev", "-Wignore", "adapter.py", "-v"])
    ['adapter.py', '-v']
    >>> program_arguments(["-Bm", "raft.adapter", "-m"]), program_arguments(["-mraft"])
    (['-m', 'raft.adapter', '-m'], ['-m', 'raft'])

    Raises:
        TargetError: if the program is no file or module.
    """
    rest = [*words]
    while rest and rest[0].startswith("-"):
        flag = _FLAG_WITH_VALUE.fullmatch(rest.pop(0))
        if flag is None:
            continue
        value = flag["value"] or rest.pop(0)
        if flag["letter"] == "m":
            return ["-m", value, *rest]
        if flag["letter"] == "c":
            raise TargetError("the proof cannot read the code of python -c: put it into a file")
    return rest
