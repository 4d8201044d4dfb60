"""Running the plain commands on a mutant, as a user would."""

import subprocess
import sys

from model_check.stepped.protocol.core import COMMAND
from tests.detection.harm import Harm
from tests.detection.record import Trial


def command(trial: Trial, mutant: str, harm: Harm) -> list[str]:
    """The arguments of ``raft-ref``. The two options change no verdict, and only save time."""
    common = ["--stop-at-first", "--workers", "1"]
    if trial == "check":
        return ["check", "--mutant", mutant, *common]
    options = (f"--option={name}={value}" for name, value in harm.options.items())
    return ["conform", *common, f"--option=mutant={mutant}", *options, "--", *COMMAND]


def exit_code(trial: Trial, mutant: str, harm: Harm, *options: str) -> int:
    name, *rest = command(trial, mutant, harm)
    words = [sys.executable, "-m", "model_check", name, *options, *rest]
    return subprocess.run(words, capture_output=True, check=False).returncode  # noqa: S603
