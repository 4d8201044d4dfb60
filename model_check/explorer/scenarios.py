"""Runs to begin with."""

from __future__ import annotations

from typing import NamedTuple

from model_check.explorer.address import RunAddress, parse_address


class Scenario(NamedTuple):
    """A run, and what it shows."""

    title: str
    address: RunAddress


SCENARIOS = (
    Scenario("Three servers, and nothing has happened", RunAddress()),
    Scenario(
        "An entry is committed",
        parse_address(
            "run=timeout-1.deliver-1.deliver-3.request-1-v1.deliver-7.deliver-9.heartbeat-1"
        ),
    ),
)
