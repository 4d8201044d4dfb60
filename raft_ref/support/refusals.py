"""The line on standard error by which an adapter reports an operation that it has blocked.

It is needed once no request is left that could fail.
"""

_MARK = "raft-ref has stopped "


def refusal_line(text: str) -> bytes:
    """Return the line for standard error."""
    return f"\n{_MARK}{text}\n".encode(errors="replace")


def refusal_in(printed: bytes) -> str:
    """Return the text of the first `refusal_line`; an empty string if there is none."""
    return printed.decode(errors="replace").partition(_MARK)[2].partition("\n")[0]
