"""The baselines of 0.4.0, whose entries name a finding by its English text instead of a key.

A *baseline* is the user's file of accepted findings. Today an entry names the way in which a rule
is broken by a stable *key*. When `model_check.findings.baseline_file` reads an entry without one,
this module finds the key for its text.
"""

import re
import tomllib
from collections.abc import Iterable
from dataclasses import replace
from functools import cache
from pathlib import Path

from model_check.findings.signature import Signature
from model_check.kernel.monitor import TOTALITY


@cache
def released_keys() -> dict[str, dict[str, str]]:
    """Return the key of each text that 0.4.0 could write, in a table for each kind of finding."""
    return tomllib.loads(Path(__file__).with_name("baseline_keys.toml").read_text("utf-8"))


def key_of_detail(violates: str, detail: str) -> str:
    """Return the key for an entry without a key. A text that is not in the tables is its own key:
    the words of a library's panic, or the empty text, which fits any finding.

    >>> key_of_detail("REJOIN", "the answer to the PreVote of term #")
    'answer-to/PreVote'
    """
    for kind, keys in released_keys().items():
        # Crashes (`TOTALITY`) have a table of their own, which applies to nothing else.
        if (kind == "failures") != (violates == TOTALITY):
            continue
        for text, key in sorted(keys.items(), key=lambda row: "{" in row[0]):  # exact texts first
            # The parts alternate between literal text and the names of placeholders, as in
            # ``{kind}``.
            parts = re.split(r"\{(\w+)\}", text)
            if match := re.fullmatch("(.*)".join(map(re.escape, parts[::2])), detail):
                return key.format_map(dict(zip(parts[1::2], match.groups(), strict=True)))
    return detail


def without_needless_conditions(entry: Signature, known: Iterable[Signature]) -> Signature:
    """Return an ``entry`` for a crash with only the conditions of the ``known`` bug that it names.

    0.4.0 wrote all conditions of one run, so the same crash was new in a run that lacked one.
    """
    needs = (
        bug.needs
        for bug in known
        if (bug.violates, bug.key) == (TOTALITY, entry.key) and bug.covers(entry)
    )
    return replace(entry, needs=max(needs, key=len, default=entry.needs))
