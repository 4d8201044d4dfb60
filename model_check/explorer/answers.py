"""The answer to each request, whether a local server or the reader's browser runs this program.

================  =================================================================
``?ADDRESS``      the page of an address
``next?...``      an address with a ``goal``: leads to the nearest moment that reaches it
``bug/MUTANT``    leads to the known run to the violation by a mutant
================  =================================================================
"""

from __future__ import annotations

from dataclasses import dataclass
from http import HTTPStatus
from urllib.parse import parse_qsl, urlencode

from model_check.explorer.address import AddressError, RunAddress, parse_address
from model_check.explorer.page import error_page, page
from model_check.explorer.run import known_run
from model_check.explorer.search import nearest


@dataclass(frozen=True, slots=True)
class PageAnswer:
    """A page, or the address of another one."""

    status: HTTPStatus
    html: str = ""
    address: RunAddress | None = None


def answer(path: str, query: str) -> PageAnswer:
    """The answer to a request for ``path``, which is relative to the explorer's own address."""
    try:
        match path.split("/"):
            case [""]:
                return PageAnswer(HTTPStatus.OK, page(parse_address(query)))
            case ["next"]:
                return PageAnswer(HTTPStatus.SEE_OTHER, address=_next(query))
            case ["bug", mutant]:
                return PageAnswer(HTTPStatus.SEE_OTHER, address=known_run(mutant))
            case _:
                raise AddressError(f"there is no page {path!r}")
    except AddressError as error:
        return PageAnswer(HTTPStatus.NOT_FOUND, error_page(error))


def _next(query: str) -> RunAddress:
    given = parse_qsl(query)
    address = urlencode([(name, value) for name, value in given if name != "goal"])
    return nearest(parse_address(address), dict(given).get("goal", ""))
