"""Run commands as a user does: without the variables of this pytest, and outside the clone."""

import os
import subprocess
import sys

UV = (sys.executable, "-m", "uv", "--quiet")
_OURS = ("PYTEST", "PYTHON", "VIRTUAL_ENV", "NUMBA", "CI")


def attempt(command, directory, **variables):
    """``command`` is a list of words, or a line for the shell."""
    kept = {name: value for name, value in os.environ.items() if not name.startswith(_OURS)}
    return subprocess.run(  # noqa: S603
        ["/bin/bash", "-ec", command] if isinstance(command, str) else command,
        cwd=directory,
        env=kept | {name: str(value) for name, value in variables.items()},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        encoding="utf-8",
        check=False,
    )


def succeed(command, directory, **variables):
    """The output of a command that must end with exit code 0."""
    done = attempt(command, directory, **variables)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout
