"""The exit code of each verdict, which is the same for every command.

Code 70, for a defect of raft-ref itself, is given by `raft_ref.entry.cli`.
"""

from model_check.output.verdicts import EXIT_CODES as EXIT_CODES
from model_check.output.verdicts import AnyVerdict as AnyVerdict

EXIT_USAGE = EXIT_CODES["malformed"]
EXIT_INCONCLUSIVE = EXIT_CODES["inconclusive"]


def exit_code(*, is_wrong: bool, is_unfinished: bool = False) -> int:
    """Return the code of a command with many results. A wrong result outranks a missing one."""
    if is_wrong:
        return EXIT_CODES["violated"]
    return EXIT_CODES["inconclusive" if is_unfinished else "holds"]
