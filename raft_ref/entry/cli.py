"""The console script ``raft-ref``. It catches and reports internal errors."""

from __future__ import annotations

import platform
import shlex
import sys
import traceback
from importlib.metadata import PackageNotFoundError, version
from typing import NoReturn

from raft_ref.entry import STARTED, find_ours_first

EXIT_INTERNAL = 70
"""The exit code of an internal error, ``EX_SOFTWARE`` of ``sysexits.h``. It is not a verdict."""


def main() -> NoReturn:
    """Run the command line of this process, and exit with its exit code."""
    try:
        if sys.argv[1:] == ["toy"]:  # an adapter is started often, and needs nothing of the checker
            from raft_ref.examples import toy

            toy.main()
            sys.exit(0)
        find_ours_first()
        # Imported only after the path is set; a failed import is an internal error, too.
        from model_check.cli.main import main as command_line

        command_line(STARTED)
    except Exception:
        report_internal_error(shlex.join(["raft-ref", *sys.argv[1:]]))
        sys.exit(EXIT_INTERNAL)


def report_internal_error(command: str) -> None:
    """Report the exception being handled as a bug of raft-ref, on standard error."""
    traceback.print_exc()
    print(
        f"raft-ref: internal error: this is a bug in raft-ref, not a verdict on what was checked. "
        f"Please report it with all of the above, the input, and this line: {this_version()}; "
        f"{command}",
        file=sys.stderr,
    )


def this_version() -> str:
    """The versions of raft-ref and Python, and the platform."""
    try:
        ours = version("raft-ref")
    except PackageNotFoundError:
        ours = "(not installed)"
    return f"raft-ref {ours}, Python {platform.python_version()}, {platform.platform()}"
