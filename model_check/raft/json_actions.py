"""Writes the actions of a counterexample of raft-ref's own Raft as JSON, and reads them back.

An action is an event at a server, or the delivery or loss of a message. The report of
``raft-ref check`` and the stored runs (`runs`) have this form, so that a run can be replayed.
"""

from typing import Any

from model_check.kernel.actions import Deliver, Lose, Occur
from model_check.raft.system import AnyDiskAction
from raft_ref.codec import JSON, CodecError, decode_event, decode_message, encode
from raft_ref.disk import ServerEvent, WriteCompleted

_WRITE_COMPLETED: JSON = {"type": "WriteCompleted"}


class ReportError(ValueError):
    """A file is not the report of a check; the message says where and why."""


def encode_action(action: AnyDiskAction) -> JSON:
    """``action`` as JSON data."""
    match action:
        case Occur(node, event):
            return {"action": "occur", "node": node, "event": _encode_event(event)}
        case Deliver(message):
            return {"action": "deliver", "message": encode(message)}
        case Lose(message):
            return {"action": "lose", "message": encode(message)}


def _encode_event(event: ServerEvent) -> JSON:
    return _WRITE_COMPLETED if isinstance(event, WriteCompleted) else encode(event)


def decode_action(data: Any, path: str, servers: int) -> AnyDiskAction:
    """Decode an action.

    ``data`` has the form that the schema demands. ``path`` says where in the document it stands.

    Raises:
        ReportError: if there is no such server, message or event.
    """
    try:
        match data["action"]:
            case "occur":
                if data["node"] > servers:
                    raise ReportError(f"at {path}: there is no server {data['node']}")
                if data["event"] == _WRITE_COMPLETED:
                    return Occur(data["node"], WriteCompleted())
                return Occur(data["node"], decode_event(data["event"]))
            case action:
                message = decode_message(data["message"])
                if (most := max(message.source, message.destination)) > servers:
                    raise ReportError(f"at {path}: there is no server {most}")
                return Deliver(message) if action == "deliver" else Lose(message)
    except CodecError as error:
        raise ReportError(f"in {path}: {error}") from None
