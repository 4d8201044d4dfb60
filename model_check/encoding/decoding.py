"""Decodes JSON strictly against a type, and says what is wrong with invalid input."""

import msgspec


class AdapterProtocolError(Exception):
    """An adapter violated the protocol; the message says how."""


def decode_strictly[T](text: bytes, decoder: msgspec.json.Decoder[T]) -> T:
    """Decode ``text`` with ``decoder``.

    Raises:
        AdapterProtocolError: if it is not valid JSON of the decoder's type.
    """
    try:
        return decoder.decode(text)
    except (msgspec.DecodeError, UnicodeError, RecursionError) as error:
        raise AdapterProtocolError(str(error)) from None
