"""Converts the operations of clients to histories that can be checked for linearizability."""

from collections.abc import Iterable, Iterator
from pathlib import Path

from model_check.linearizability.format import ACTIONS, KeyValueOperation, written
from model_check.linearizability.history import Completed, Pending
from model_check.linearizability.models import KeyValueAction, KeyValueResult
from raft_ref.cluster.history import RecordedOperation
from raft_ref.cluster.server.commands import Words
from raft_ref.cluster.server.replies import Count, Done, Failed, Items, Reply, Value
from raft_ref.cluster.workload import COUNTING

HISTORY = "history.ndjson"
"""The file with the history of a run, for ``raft-ref linearizable``."""


def as_history(operations: Iterable[RecordedOperation]) -> list[KeyValueOperation]:
    """The history of the key-value store, without the calls in sessions.

    Raises:
        ValueError: if a reply is an error that correct operations never get.
    """
    return [
        _as_operation(each)
        for each in operations
        if each.name not in COUNTING and each.certainty != "failed"
    ]


def write_history(operations: Iterable[RecordedOperation], directory: Path) -> None:
    """Write `HISTORY` into a directory.

    Raises:
        OSError: if that cannot be done.
    """
    with (directory / HISTORY).open("wb") as file:
        file.writelines(written(as_history(operations)))


def miscounts(operations: Iterable[RecordedOperation]) -> Iterator[str]:
    """Describe the calls in sessions that were not applied exactly once.

    The operations of each client must be in the order of their replies. Each call counts at a key
    of the client, so the reply to the n-th call must be n.
    """
    counted: dict[int, int] = {}
    for operation in operations:
        if operation.name in COUNTING:
            expected = counted[operation.client] = counted.get(operation.client, 0) + 1
            if operation.reply != Count(expected):
                yield f"call {expected} of client {operation.client} got {operation.reply}"


def _as_operation(operation: RecordedOperation) -> KeyValueOperation:
    client = str(operation.client)
    action = _action(operation.words)
    if operation.certainty == "unknown":
        return Pending(client, action, operation.start)
    result = _result(operation.reply)
    return Completed(client, action, operation.start, operation.end, result)


def _action(words: Words) -> KeyValueAction:
    name, *arguments = (word.decode() for word in words)
    return ACTIONS[name.lower()](*arguments)


def _result(reply: Reply) -> KeyValueResult:
    match reply:
        case Done():
            return "OK"
        case Value(data):
            return None if data is None else data.decode()
        case Count(number):
            return number
        case Failed() | Items():
            raise ValueError(f"not a reply of a store: {reply}")
