"""Names the options of a check as its caller would set them.

A check is started from a shell, or by a function of `raft_ref.testing`, whose user has keywords
instead of options, or by pytest's plugin. Each has a table of words for the advice in an answer:

>>> for_caller("depth", "deep")
'--depth deep'
"""

import os
from contextvars import ContextVar

from raft_ref.entry import FROM_PLUGIN, WITH_KEYWORDS

COMMAND_LINE = {
    "depth": "--depth {0}",
    "greater-depth": "a greater --depth",
    "budget": "--budget",
    "seed": "--seed",
    "allow-untested": "--allow-untested {0}",
    "allow-unreported": "--allow-untested {0} (in raft-ref.toml: allow_untested = {1})",
    "test-adapter": "raft-ref adapter test checks your adapter",
    "allow-unproved": "--allow-unproved {0}, or set allow_unproved in raft-ref.toml",
    "conform": "raft-ref conform",
    "prove": "{0}",
}
KEYWORDS = {
    "depth": 'depth="{0}"',
    "greater-depth": "a greater depth",
    "budget": "budget",
    "seed": "seed",
    "allow-untested": 'allow_untested="{0}"',
    "allow-unreported": 'allow_untested="{0}"',
    "test-adapter": "",
    "allow-unproved": 'allow_unproved="{0}"',
    "conform": "assert_conforms",
    "prove": "assert_proved",
}
PLUGIN = COMMAND_LINE | dict.fromkeys(
    ("allow-untested", "allow-unreported"), "--raft-allow-untested {0}"
)
HAS_KEYWORDS = ContextVar("HAS_KEYWORDS", default=False)
"""Set by a stateful test, which runs in its caller's process."""


def for_caller(key: str, *arguments: str) -> str:
    """Return the words for ``key`` that suit the caller of this process."""
    options = PLUGIN if os.environ.get(FROM_PLUGIN) else COMMAND_LINE
    words = KEYWORDS if HAS_KEYWORDS.get() or os.environ.get(WITH_KEYWORDS) else options
    return words[key].format(*arguments)
