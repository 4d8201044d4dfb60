"""Steps that go on with an earlier event, as a handler does after an ``await``.

The network may deliver a request again, and an election timer may fire at any time. So the rules
lose nothing if they take such a step for that event.
"""

from __future__ import annotations

from typing import TypeAlias

from model_check.encoding.messages import MessagePart
from model_check.encoding.values import ProtocolPart


class ContinuedDelivery(ProtocolPart, frozen=True, kw_only=True, tag="deliver"):
    """The step handles a request that has arrived earlier."""

    message: MessagePart


class ContinuedTimeout(ProtocolPart, frozen=True, kw_only=True, tag="election_timeout"):
    """The step starts an election whose timer has expired earlier."""


ContinuationPart: TypeAlias = ContinuedDelivery | ContinuedTimeout
