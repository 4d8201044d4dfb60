"""The limits that keep clients from exhausting a server of the replicated key-value store.

An operator sets them in the table ``[clients]`` of the server's settings file, under the names that
Redis uses. `client_limits` parses that table.

============================  ==========================  ========================================
name                          default                     limits
============================  ==========================  ========================================
maxclients                    10000                       connections of clients
timeout                       0 (none)                    seconds that a client may be idle
tcp-keepalive                 300                         seconds between TCP keep-alives; 0: none
proto-max-bulk-len            1mb                         the longest word of a command
client-query-buffer-limit     2mb                         the longest command, as it is sent
client-output-buffer-limit    normal 64mb 16mb 60         unread replies of one client: the hard
                                                          limit, and a soft limit that may be
                                                          exceeded for this many seconds
maxmemory-clients             256mb                       all clients' unfinished commands and
                                                          unread replies together
============================  ==========================  ========================================

Sizes are written as in Redis: ``1k`` is 1,000 bytes and ``1kb`` is 1,024. Redis' defaults for the
last four are 512mb, 1gb, none and none. Here a command has at most 64 KiB as JSON, so smaller
buffers suffice. Where 0 is allowed, it means no limit.

Idle clients are not disconnected by default, as in Redis. Where clients are not trusted, set
``timeout``: otherwise they can occupy all ``maxclients`` connections.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple

type Bytes = int

_SIZE = re.compile(r"(\d{1,15})(b|k|kb|m|mb|g|gb)?", re.IGNORECASE | re.ASCII)
_UNITS = {"": 1, "b": 1, "k": 10**3, "kb": 2**10, "m": 10**6, "mb": 2**20, "g": 10**9, "gb": 2**30}

MIN_BUFFER: Bytes = 128 * 2**10
"""The smallest limit for buffers of commands: every command that the store accepts fits."""


class OutputLimit(NamedTuple):
    """Limits on the unread replies of a client; 0 means no limit."""

    hard: Bytes = 64 * 2**20
    """More than the replies to all requests that one client can have open."""
    soft: Bytes = 16 * 2**20
    seconds: int = 60
    """How long ``soft`` may be exceeded."""


_OUTPUT_LIMIT = OutputLimit()


@dataclass(frozen=True, slots=True, kw_only=True)
class ClientLimits:
    """The limits; see the table above."""

    maxclients: int = 10_000
    timeout: int = 0
    tcp_keepalive: int = 300
    proto_max_bulk_len: Bytes = 2**20
    client_query_buffer_limit: Bytes = 2 * 2**20
    client_output_buffer_limit: OutputLimit = _OUTPUT_LIMIT
    maxmemory_clients: Bytes = 256 * 2**20


LIMIT_HELP: Mapping[str, str] = {
    "maxclients": "The most connections of clients.",
    "timeout": "Close the connection of a client that is idle for this many seconds; 0: never.",
    "tcp-keepalive": "Seconds between TCP keep-alives; 0: none.",
    "proto-max-bulk-len": "The longest word of a command.",
    "client-query-buffer-limit": "The longest command, as it is sent.",
    "client-output-buffer-limit": "'normal HARD SOFT SECONDS': unread replies of a client.",
    "maxmemory-clients": "The memory of all clients' unfinished commands and unread replies.",
}
"""The help text of each limit, by its name in the settings and on the command line."""


_LEAST = {
    "maxclients": 1,
    "proto-max-bulk-len": MIN_BUFFER,
    "client-query-buffer-limit": MIN_BUFFER,
}
"""The least value of limits that cannot be 0."""


def client_limits(given: Mapping[str, int | str]) -> ClientLimits:
    """The given limits, and the defaults of all others.

    Raises:
        ValueError: if there is no such limit, or its value is invalid.
    """
    limits: dict[str, Any] = {}
    for name, value in given.items():
        if name not in LIMIT_HELP:
            raise ValueError(f"there is no limit {name}; the limits are {', '.join(LIMIT_HELP)}")
        if name == "client-output-buffer-limit":
            limits[name] = _output_limit(value)
        else:
            limits[name] = _at_least(_LEAST.get(name, 0), name, parse_size(name, value))
    return ClientLimits(**{name.replace("-", "_"): value for name, value in limits.items()})


def _output_limit(text: int | str) -> OutputLimit:
    name = "client-output-buffer-limit"
    words = str(text).split()
    if len(words) != 4 or words[0] != "normal":
        raise ValueError(f"{name} must be 'normal HARD SOFT SECONDS', not {text!r}")
    return OutputLimit(*(parse_size(name, word) for word in words[1:]))


def parse_size(name: str, given: int | str) -> int:
    """The number, perhaps with a unit, that is given for a setting. Raises `ValueError`."""
    found = _SIZE.fullmatch(str(given))
    if found is None:
        raise ValueError(f"{name} must be a number, such as 10000 or 64mb, not {given!r}")
    digits, unit = found.groups()
    return int(digits) * _UNITS[(unit or "").lower()]


def _at_least(least: int, name: str, number: int) -> int:
    if number < least:
        raise ValueError(f"{name} must be at least {least}, not {number}")
    return number
