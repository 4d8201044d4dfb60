"""Finds out how Python runs an adapter, so that the prover can be started in the same way.

The adapter's command may be a shell's, or a wrapper such as ``uv run``. So it is not parsed: it is
started, and `raft_ref.adapter.serve` describes its process in a file.
"""

import json
import re
import subprocess
from collections.abc import Sequence
from contextlib import closing, suppress
from dataclasses import dataclass, replace
from pathlib import Path

from model_check.building.errors import TargetError
from model_check.proof.adapter import constants
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.replies import InitOk
from raft_ref.adapter import HOST_FILE, LAUNCH_FILE

OTHER_HASH_SEEDS = "1", "2", "3"
"""Two strings have the same order in a set under these and the usual seed once in eight times."""
HUNG_START_SECONDS = 120.0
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
    constants: list[dict[str, str]]
    """The `constants.constants_of` that process, and of some with other seeds for Python's hashes.
    """


def launch_of(adapter: Adapter, scratch: Path) -> tuple[PythonLaunch | None, InitOk]:
    """Start ``adapter``, and return its launch and its reply to ``init``. There is no launch unless
    it serves synchronous servers with `raft_ref.adapter.serve`.

    Raises:
        AdapterFailed: if it does not start.
    """
    file, of_constants = scratch / "launch.json", scratch / "constants.json"
    variables = {HOST_FILE: constants.__file__, constants.CONSTANTS_FILE: str(of_constants)}
    assignments = map("=".join, (variables | {LAUNCH_FILE: str(file)}).items())
    command = "env", *assignments, *adapter.command
    with closing(replace(adapter, command=command).start()) as cluster:
        init = cluster.init
    if not (file.exists() and of_constants.exists()):
        return None, init
    launch = PythonLaunch(**json.loads(file.read_bytes()), constants=[_taken(of_constants)])
    for name in variables:
        launch.environment.pop(name, None)
    file.unlink()  # the environment may have credentials
    for seed in OTHER_HASH_SEEDS:
        # The user's command may set a seed of its own, so its Python is started directly.
        with suppress(subprocess.TimeoutExpired):  # a thread may keep it from ending
            subprocess.run(  # noqa: S603 - the user's interpreter
                [launch.executable, *launch.words],
                cwd=launch.directory,
                env=launch.environment | variables | {"PYTHONHASHSEED": seed},
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
                timeout=max(adapter.step_timeout, HUNG_START_SECONDS),
                check=False,
            )
        if not of_constants.exists():
            raise AdapterFailed(f"it does not start with PYTHONHASHSEED={seed}")
        launch.constants.append(_taken(of_constants))
    return launch, init


def _taken(file: Path) -> dict[str, str]:
    digests: dict[str, str] = json.loads(file.read_bytes())
    file.unlink()
    return digests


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
