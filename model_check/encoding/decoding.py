"""Decodes JSON strictly against a type, and says what is wrong with invalid input."""

from __future__ import annotations

from typing import TypeVar

import msgspec

_T = TypeVar("_T")


class AdapterProtocolError(Exception):
    """An adapter violated the protocol; the message says how."""


def decode_strictly(text: bytes, decoder: msgspec.json.Decoder[_T]) -> _T:
    """Decode ``text`` with ``decoder``.

    Raises:
        AdapterProtocolError: if it is not valid JSON of the decoder's type.
    """
    try:
        return decoder.decode(text)
    except (msgspec.DecodeError, UnicodeError, RecursionError) as error:
        raise AdapterProtocolError(str(error)) from None
