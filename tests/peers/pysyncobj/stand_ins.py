"""What takes the place of PySyncObj's files and transport. All is in memory."""

from __future__ import annotations

from typing import Any

import pysyncobj.journal
import pysyncobj.syncobj
from pysyncobj.config import SERIALIZER_STATE
from pysyncobj.node import Node
from pysyncobj.transport import Transport

from raft_ref.adapter import Json


class MemoryFile:
    """A `ResizableFile` in memory. As with real files, contents that were written survive a crash
    of the process; a crash of the operating system is not modelled."""

    contents: dict[str, bytearray] = {}  # noqa: RUF012 - shared by all servers, like files

    def __init__(self, name: str, defaultContent: bytes) -> None:  # noqa: N803 - the library's
        self._content = self.contents.setdefault(name, bytearray(defaultContent))

    def write(self, offset: int, values: bytes) -> None:
        self._content[offset : offset + len(values)] = values

    def read(self, offset: int, size: int) -> bytes:
        return bytes(self._content[offset : offset + size])


class MemoryMeta:
    """A `MetaStorer` in memory."""

    contents: dict[str, Json] = {}  # noqa: RUF012 - shared by all servers, like files

    def __init__(self, name: str) -> None:
        self._name = name

    def getMeta(self) -> Json:  # noqa: N802 - the library's
        return dict(self.contents.get(self._name, {}))

    def storeMeta(self, meta: Json) -> None:  # noqa: N802 - the library's
        self.contents[self._name] = dict(meta)


class MemoryDump:
    """A `Serializer` in memory. A snapshot is written at once, and travels as one chunk."""

    def __init__(self, *_: object) -> None:
        self.content: Any = None
        """The last entry, the one before it, and the numbers of the members."""
        self._written: int | None = None

    def serialize(self, data: Any, first_kept: int) -> None:
        _, last, before, cluster = data
        self.content, self._written = (last, before, sorted(it.id for it in cluster)), first_kept

    def checkSerializing(self) -> tuple[int, int | None]:  # noqa: N802 - the library's
        written, self._written = self._written, None
        return SERIALIZER_STATE.SUCCESS if written else SERIALIZER_STATE.NOT_SERIALIZING, written

    def deserialize(self) -> Any:
        last, before, members = self.content
        return None, last, before, [Node(each) for each in members]

    def getTransmissionData(self, _node: Any) -> Any:  # noqa: N802 - the library's
        return self.content, True, True

    def setTransmissionData(self, data: Any) -> bool:  # noqa: N802 - the library's
        self.content = data[0]
        return True


pysyncobj.syncobj.Serializer = MemoryDump
pysyncobj.journal.ResizableFile = MemoryFile
pysyncobj.journal.MetaStorer = MemoryMeta


class Outbox(Transport):  # type: ignore[misc]  # the library has no types
    """A transport that is connected to all servers, and only collects messages."""

    def __init__(self) -> None:
        super().__init__(None, None, [])
        self.sent: list[tuple[int, Json]] = []

    def send(self, node: Any, message: Json) -> bool:
        self.sent.append((node.id, message))
        return True

    def connect(self, node: Any) -> None:
        self._onNodeConnected(node)

    def receive(self, node: Any, message: Json) -> None:
        self._onMessageReceived(node, message)
