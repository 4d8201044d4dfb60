"""Keeps pairs of surrogates out of a proof, which takes JSON to give any unknown text back.

JSON joins such a pair into one character, but only if it escapes it.
"""

import re

from model_check.proof.symbolic.execution import RUN

SURROGATE_PAIR = re.compile("[\ud800-\udbff][\udc00-\udfff]")


def require_no_pair(*values: object) -> None:
    """Refuse a string with a pair of surrogates."""
    for each in values:
        if isinstance(each, str) and SURROGATE_PAIR.search(each):
            RUN.refuse("a text with a pair of surrogates", "Write the character as `\\U0001f600`.")
