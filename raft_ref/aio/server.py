"""The class that a user subclasses to have an unchanged Python Raft checked.

The subclass says how to start one server (``start``), how to write a value (``client_write``), and
how to read its state machine (``applied_state``) and its term, vote, role and log (``state``).
Further methods and settings are optional, and let more be checked. Passed to `raft_ref.aio.serve`,
it runs with simulated time, network and files. This package, the *kit*, does the rest.
"""

import importlib
import inspect
import sys
from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from functools import cached_property, partial
from types import ModuleType
from typing import Any, ClassVar, NamedTuple, NoReturn

from raft_ref.aio.errors import CallFailed, is_installed, is_ours, refuse
from raft_ref.aio.limits import Limits
from raft_ref.aio.loop import running, stop_if_faulty


class State(NamedTuple):
    """The variables of Figure 2, as the Raft has them."""

    current_term: int
    voted_for: Any
    """A server's number, `Server.node_id` or address; or None."""
    role: Any
    """A string, enum or object whose name has ``follower``, ``candidate`` or ``leader`` in it."""
    log: Any
    """The entries, in a sequence or in a dict by index. A sentinel of term 0 may come first.
    None if the Raft only elects leaders."""
    commit_index: int | None
    """None if the Raft has none, or none yet."""


@dataclass(frozen=True)
class Damage:
    """A record that `Server.damage_record` is to make unreadable."""

    index: int
    """That of its entry, counted from 1; 1 if `is_snapshot`."""
    is_torn: bool = False
    """Whether it is a further record after the log, which the crash has left incomplete."""
    is_snapshot: bool = False


class Member(NamedTuple):
    """The kit's copy of a server's attributes, which the user's class may replace or change."""

    id: int
    servers: tuple[int, ...]
    peers: tuple[int, ...]
    address: Callable[[int], tuple[str, int]]
    node_id: Callable[[int], Any]


class Server(ABC):
    """One start of one server. The kit makes a new instance for each restart.

    Subclass `AsyncioServer` or `ThreadedServer`, which add the methods that may wait.
    """

    id: int
    """This server's number, from 1."""
    servers: list[int]
    peers: list[int]
    """The `servers` other than this one."""
    disk: dict[Any, Any]
    """Survives a crash, as files do."""
    options: dict[str, str]
    """The values of ``--option``."""
    node: Any
    """Set it in `start` to the object whose methods `call` reaches."""

    fixed_servers: ClassVar[int | None] = None
    """The size of the cluster, if the Raft supports only one."""
    quick_share: ClassVar[float | None] = None
    """The share of the usual random steps that ``--depth quick`` takes; 1 for all. By default it is
    0.125, or 0.4 with clients, snapshots, threads or disk faults, whose bugs show later."""
    field_names: ClassVar[Mapping[str, str]] = {}
    """Unusual fields of messages and entries, such as ``{"epoch": "term"}``."""
    restarts: ClassVar[bool | None] = None
    """Whether servers crash and restart. A Raft that stores nothing must set it."""
    power_loss: ClassVar[bool] = True
    """Whether some crashes lose the changes of files and databases that were not synced."""
    disk_faults: ClassVar[Collection[str]] = ()
    """The faults of its storage: some of ``write_errors``, ``sync_errors``, ``read_errors``,
    ``reordered_writes``, ``reordered_completions``, ``torn_records`` and ``bad_records``. The last
    two are only for a Raft that claims to survive damage."""
    bare_posix: ClassVar[bool] = False
    """Whether, with ``reordered_writes``, even a synced file may lose its name until its directory
    is synced. POSIX allows that, but ext4 and XFS do not do it."""
    recovers_from_errors: ClassVar[bool] = False
    """Whether a server that has not stopped at an error must make progress without a restart."""
    repairs_damage: ClassVar[bool] = False
    """Whether a server that has not stopped at damage must catch up."""
    split_frames: ClassVar[bool] = False
    """Whether each frame of a connection arrives in two pieces in every run, and a blocking read
    returns all frames that have arrived. By default, only some runs have such short reads."""
    at_least_once: ClassVar[bool] = False
    """Whether a write may take effect twice, as when the Raft retries it without a session.
    If requests need ids, make each a new ``uuid4()``: a counter repeats after a restart."""
    clock_drift: ClassVar[float] = 0.0
    """The share by which one monotonic clock may run faster than another, such as 0.01. Leases
    must allow for it."""
    without: ClassVar[Collection[str]] = ()
    """The faults to leave out: some of ``clock_jumps``, ``large_commands``, ``dead_connections``,
    ``directory_order``, ``short_reads`` and ``small_buffers``."""

    start: Callable[..., Any]
    handle: Callable[..., Any]

    # --- optional methods, to check more; those that take a key may wait -------------------------

    client_write: Callable[..., Any]
    """``(key, value)``: write as a client does, in any role. This replaces `propose`. Return True
    if the Raft acknowledges the write. False, None and exceptions promise nothing, except for
    `WriteRefused`."""
    client_delete: Callable[..., Any]
    """``(key)``: as `client_write`. It shows whether a snapshot replaces the old keys."""
    client_compare_and_set: Callable[..., Any]
    """``(key, expected, value)``: write only if the key has the ``expected`` value. Return whether
    it had. Raise an exception if the outcome is unknown."""
    client_read: Callable[..., Any]
    """``(key)``: read linearizably, in any role. Return the value, or None if the key has none.
    Raise an exception if the Raft refuses."""
    applied_state: Callable[..., Any]
    """``()``: the state machine, as a dict by key, or as a list of all applied commands. It must
    change nothing."""
    last_included: Callable[..., Any]
    """``()``: the index and the term of the last entry in the snapshot, or None. The log in
    `state` has the later entries. It may have earlier ones, too, if each has its index. But if
    the Raft sends the first of those, return the entry just before it instead."""
    take_snapshot: Callable[..., Any]
    """``()``: compact the log now. Needed unless the Raft uses `snapshot_threshold`."""
    damage_record: Callable[..., Any]
    """``(damage)``: apply a `Damage` to `disk` or to a database, before `start`. Without this
    method, the kit damages the files."""
    _note_applied: Callable[[object], None]
    _member: Member
    _threshold: int
    _limits: Limits
    _has_read_threshold = False

    def propose(self, command: str) -> Any:
        """Submit a command, in any role, to a Raft that answers no clients. This may raise a
        refusal. A pass then needs ``--allow-untested answers``."""
        refuse(f"{type(self).__name__} needs propose(command) or client_write(key, value)")

    @abstractmethod
    def state(self) -> State:
        """The current state. It is read after every callback, and must change nothing."""

    # --- to override if needed -------------------------------------------------------------------

    def address(self, server: int) -> tuple[str, int]:
        """The host and port at which the others reach a server."""
        return "127.0.0.1", 9000 + server

    def node_id(self, server: int) -> Any:
        """The Raft's own name for a server."""
        return server

    def decode(self, data: bytes) -> Any:
        """The message in one frame, datagram or HTTP body, as a dict or object. If the frame is
        incomplete, return None or raise. JSON, pickle and MessagePack need no override."""
        return NotImplemented

    def entry(self, entry: Any) -> Any:
        """An entry of a log or message as ``(term, command)``, if the kit cannot read it."""
        return entry

    def activate(self) -> None:  # noqa: B027 - most Rafts have no global settings
        """Switch global settings to this server. Called before `start`, and before each event.

        Use it for environment variables and the globals of installed packages. The project's own
        globals and class attributes are copied for each server, if they change in the first trial.
        """

    # --- to use ----------------------------------------------------------------------------------

    @cached_property
    def snapshot_threshold(self) -> int:
        """The number of applied entries after which the Raft is to compact its log. It differs
        between runs and between servers, since any one value hides bugs."""
        self._has_read_threshold = True
        return self._threshold

    def limit(self, name: str, least: int, usual: int) -> int:
        """Return a number from ``least`` to ``usual`` for a limit of the Raft, such as the size of
        a batch, segment, page or queue. It differs between runs, so that short runs cross it, and
        is the same at all servers. Call this in `start`."""
        return self._limits.value(name, least, usual)

    def report_applied(self, command: object) -> None:
        """Call this with each command or entry that the Raft applies. Unlike a dict in
        `applied_state`, it shows a write that is applied twice in a row."""
        self._note_applied(command)

    def try_write(
        self, effect: Callable[[], Any] | None = None, part: Callable[[], object] | None = None
    ) -> Any:
        """Return the result of ``effect``, which writes to a store other than plain files.

        Raises:
            OSError: with `disk_faults`, after none of the effect, all of it, or only ``part``.
        """
        loop = running()
        effect = effect or type(None)
        if not loop.faults:
            return effect()
        loop.threads.preemption.before_write()
        return loop.faults.write_keys(self.disk, effect, part)

    def try_sync(self, *keys: Any) -> None:
        """Make durable what `try_write` has changed under these ``keys`` of `disk`; by default,
        under all. If a Raft never calls this, its writes are durable at once.

        Raises:
            OSError: with `disk_faults`. The changes may then be dropped, until the next write.
        """
        if (loop := running()).faults:
            loop.faults.traits.syncs_keys |= loop.threads.traits.is_learning
            loop.threads.preemption.before_write()
            loop.faults.sync_keys(keys)

    def try_read(self, effect: Callable[[], Any] | None = None) -> Any:
        """Return the result of ``effect``, which reads from a store other than plain files.

        Raises:
            OSError: with `disk_faults`.
        """
        faults = running().faults
        effect = effect or type(None)
        return faults.attempt("read", "read", effect, bool) if faults else effect()

    def stop(self, reason: object = "its disk has failed") -> NoReturn:
        """End the process after an error or damage of the disk. It is started again later. Without
        such a fault, this is a crash."""
        stop_if_faulty(f"stops: {reason}")
        running().errors.append(RuntimeError(f"the server exits with {str(reason)!r}"))
        raise SystemExit(str(reason))  # in a thread, this alone would end only that thread

    def send(self, to: Any, method: str, /, *args: Any, **kwargs: Any) -> None:
        """As `call`, without a reply."""
        running().network.calls.post(to, method, args, kwargs)

    def import_fresh(self, name: str) -> ModuleType:
        """Import a module that keeps the Raft in global variables. This server gets its own copy,
        also of the project's modules that it is the first to import."""
        if name in sys.modules and name not in running().modules:
            refuse(f"{name} is imported already: import it only with import_fresh()")
        known = set(sys.modules)
        module = importlib.import_module(name)
        self._keep_modules(known, name.partition(".")[0])
        return module

    def _join(self, node: int, nodes: list[int]) -> None:
        """Become the server ``node``."""
        self.id = node
        self.servers = [*nodes]
        self.peers = [it for it in nodes if it != node]
        names = _guarded(self, "address"), _guarded(self, "node_id")
        self._member = Member(node, (*nodes,), (*self.peers,), *names)

    def _keep_modules(self, known: set[str], package: str | None = None) -> None:
        """Hide from the other servers the project's modules that were imported after the ``known``
        ones, and those of ``package``."""
        for new in sys.modules.keys() - known:
            file = getattr(sys.modules[new], "__file__", None) or "<built in>"
            if new.partition(".")[0] == package or not (is_ours(file) or is_installed(file)):
                running().modules[new] = sys.modules[new]

    def _handler(self, method: str) -> Any:
        if not hasattr(getattr(self, "node", None), method):
            refuse(f"self.node has no method {method}: set self.node in start(), or write handle()")
        return getattr(self.node, method)


def defines(server: Server | type[Server], method: str) -> bool:
    """Whether the user's class has this optional method."""
    return callable(getattr(server if isinstance(server, type) else type(server), method, None))


def _guarded(server: Server, method: str) -> Callable[[Any], Any]:
    """A method that the kit calls beneath the Raft's code, which must not get its exceptions."""
    function = getattr(server, method)
    if getattr(type(server), method) is getattr(Server, method):
        return function  # type: ignore[no-any-return]

    def call(argument: Any) -> Any:
        try:
            return function(argument)
        except Exception as error:
            refuse(f"{type(server).__name__}.{method}({argument!r}) raises {error!r}")

    return call


class AsyncioServer(Server):
    """A server whose Raft runs on asyncio."""

    @abstractmethod
    async def start(self) -> None:
        """Create and start the Raft. This may return, or run for ever."""

    async def handle(self, method: str, /, *args: Any, **kwargs: Any) -> Any:
        """Answer another server's `call` or `send`."""
        result = self._handler(method)(*args, **kwargs)
        return await result if inspect.isawaitable(result) else result

    async def call(self, to: Any, method: str, /, *args: Any, **kwargs: Any) -> Any:
        """Call `handle` at another server with a copy of the arguments, and return its result.
        ``to`` is that server's `node_id` or address.

        Raises:
            CallFailed: if the call times out.
        """
        return await running().network.calls.call(to, method, args, kwargs)

    def stub(self, to: Any) -> Any:
        """An object on which every method is a `call` of that server."""
        return Stub(partial(self._call_as_stub, to))

    async def _call_as_stub(self, to: Any, method: str, /, *args: Any, **kwargs: Any) -> Any:
        try:
            return await self.call(to, method, *args, **kwargs)
        except CallFailed:
            raise running().network.stub_error(kwargs.get("timeout")) from None

    async def serve_asgi(self, app: Any) -> None:
        """Start an ASGI application, such as FastAPI's, at this server's address."""
        await running().network.serve_asgi(app, self._member.address(self._member.id)[1])


class Stub:
    """An object whose methods pass their name and arguments to ``call``."""

    def __init__(self, call: Callable[..., Any]) -> None:
        self._call = call

    def __getattr__(self, method: str) -> Callable[..., Any]:
        if method.startswith("__"):
            raise AttributeError(method)
        return partial(self._call, method)

    def __enter__(self) -> Stub:
        return self

    def __exit__(self, *_: object) -> None:
        pass
