"""Advice as data: what the user should change, without the names of any one interface.

The same change has other words for each audience. An adapter in Go sets ``Config.Spares``, and one
in Python sets ``Program.spares``. So the code that finds a problem gives only a key, and each
audience has a table of words:

>>> advice = Advice("use-servers", ("3",))
>>> advice.worded({"use-servers": "give --servers {0}"})
'give --servers 3'
>>> advice.worded({"use-servers": "pass servers={0}"})
'pass servers=3'
"""

from collections.abc import Mapping

from msgspec import Struct

type AdviceWords = Mapping[str, str]
"""The words for each key of an `Advice`, with ``{0}``, ``{1}`` and so on for its arguments. They
are empty if the audience cannot make that change."""


class Advice(Struct, frozen=True):
    """A change that would solve a problem."""

    key: str
    arguments: tuple[str, ...] = ()

    def worded(self, words: AdviceWords) -> str:
        """Return the advice in the ``words`` of one audience."""
        return words[self.key].format(*self.arguments)
