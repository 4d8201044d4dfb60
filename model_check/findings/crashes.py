"""The stable keys of failed steps: a server has crashed, hung, or thrown an exception.

If the implementation reports the failure, its own first words are the key, since nothing else tells
two panics apart. If its process just stops answering, the checker describes the failure with one of
the phrases below. Each phrase has a fixed key, so rewording a phrase does not invalidate a user's
file of accepted findings.
"""

import re

NO_ANSWER = "no answer in"
"""Begins the description of a process that hangs. The time limit follows, and then `SECONDS`."""
SECONDS = "s"
OUTPUT_CLOSED = "the process closed its standard output"
KILLED = "the process was killed by"
"""Begins the description of a process that a signal has ended. The signal's name follows."""
EXITED = "the process ended with exit code"
FATAL = " (the process ended)"
"""Follows the words of a panic that the adapter has not caught. It is no part of the key."""

HANG_KEY = "hang"
EXIT_KEY = "exit"


def without_traceback(failure: str) -> str:
    r"""Return ``failure`` without its Python traceback, whose paths are those of one machine.

    >>> without_traceback("KeyError: 1\nOSError\n\nThe above exception was the direct cause")
    'KeyError: 1'
    """
    # The first exception of a chain may have no frames, and so no heading.
    chained = r"\n\n(The above exception was|During handling of)"
    return re.split(rf"\n.*(Traceback \(most recent call last\):|{chained})", failure)[0]


def failure_key(words: str) -> str:
    """Return the key of a failure, given the first words of its description, without numbers.

    >>> failure_key(f"{NO_ANSWER} {SECONDS}"), failure_key(f"{KILLED} SIGSEGV")
    ('hang', 'killed SIGSEGV')
    >>> failure_key("panic tocommit is out of range")
    'panic tocommit is out of range'
    """
    keys = {
        "": "no-message",
        f"{NO_ANSWER} {SECONDS}": HANG_KEY,
        OUTPUT_CLOSED: "output-closed",
        EXITED: EXIT_KEY,
    }
    return keys.get(words) or re.sub(f"^{re.escape(KILLED)}", "killed", words.removesuffix(FATAL))
