"""``python -m raft_ref.cluster FILE`` runs one server; `settings` describes the file.

It does the same as ``raft-ref cluster node --config FILE``, but starts faster, since it does not
import the rest of the command line.
"""

import sys
from argparse import ArgumentParser
from pathlib import Path
from typing import NoReturn

from raft_ref.cluster.io.logs import report_fatal_problem
from raft_ref.support.systems import UnsupportedSystem, require


class _Parser(ArgumentParser):
    """Reports usage errors as the server reports all others: standard error may be a log file."""

    def error(self, message: str) -> NoReturn:
        _exit(message)


def main() -> NoReturn:
    """Run a server."""
    try:
        require("cluster")
        from raft_ref.cluster.io.server_process import ServiceError, serve
        from raft_ref.cluster.io.settings import SettingsError, read_settings
    except UnsupportedSystem as error:
        _exit(str(error))
    except ModuleNotFoundError as error:
        from raft_ref.support.installation import how_to_add

        _exit(f"{error.name} is missing: {how_to_add('cluster')}")
    path, options = _arguments()
    try:
        serve(read_settings(path, options))
    except (SettingsError, ServiceError) as error:
        _exit(str(error))
    sys.exit(0)


def _arguments() -> tuple[Path, dict[str, str]]:
    from raft_ref.cluster.io.settings import OPTIONS

    parser = _Parser("python -m raft_ref.cluster", allow_abbrev=False)
    parser.add_argument("FILE", type=Path)
    for name, text in OPTIONS.items():
        parser.add_argument(f"--{name}", dest=name, help=text)
    given = vars(parser.parse_args())
    path: Path = given.pop("FILE")
    return path, {name: value for name, value in given.items() if value is not None}


def _exit(problem: str) -> NoReturn:
    report_fatal_problem(problem, sys.stderr)
    sys.exit(2)


if __name__ == "__main__":
    main()
