"""The settings of one server of a live cluster: a TOML file.

.. code-block:: toml

    id = 1
    directory = "data"                  # relative to this file, unless it begins with /
    client = "127.0.0.1:7001"           # the address for clients
    cluster = "5f3c8a0e"                # the same for all servers, and unique to the cluster
    secret = "secret"                   # a file, by which servers authenticate each other
    password = "password"               # a file with the password of clients; optional
    trace = true                        # write trace.ndjson, for raft-ref trace
    max_trace_bytes = 16_000_000        # the size at which it ends; 0 for no limit
    join = true                         # only for a server that is added to a running cluster
    metrics = "127.0.0.1:9001"          # for Prometheus; optional

    [servers]                           # the addresses for other servers, this one included
    1 = "127.0.0.1:7101"
    2 = "127.0.0.1:7102"
    3 = "127.0.0.1:7103"

    [timing]                            # in seconds, see timers.Timing
    election_timeout = 0.5
    heartbeat_interval = 0.1
    request_timeout = 3.0

    [snapshots]                         # see compaction.SnapshotPolicy
    entries = 5000
    size = "4mb"

    [clients]                           # see limits; named as in Redis
    maxclients = 10000
    client-output-buffer-limit = "normal 64mb 16mb 60"

    [tls]                               # between servers; certificates are for server-ID
    certificate = "server.pem"
    key = "server.key"
    authority = "authority.pem"

Servers need a secret, certificates, or both; with neither, one starts only on loopback, and warns.
A secret authenticates servers when a connection is opened (see `handshake`), but neither encrypts
the connection nor protects it from modification. Certificates do all three. Therefore an address
that is not loopback is refused, unless it is for servers with certificates or for clients with a
password, or ``insecure = true`` declares the network trusted.

The name of the cluster is stored with a server's state, so a server does not start with the
directory of another cluster. ``raft-ref cluster run`` chooses a random name. At the first start,
``[servers]`` names the founders. From then on the log names the members, and ``[servers]`` only
gives addresses, which take precedence over those in the log. With ``join = true``, it lists the
server itself and at least one member. An address is an IP address or ``localhost``, with a port;
host names are not resolved.

The directory has these files, which only the server's user can read:

- ``raft.db`` and ``raft.db-wal``: the term, the vote and the log (SQLite). Both are needed.
- ``raft.db-watermark``: the number of the last transaction, which shows if any were lost.
- ``snapshot-*``: the snapshots. Leave room for three, and for the log between them.
- ``trace.ndjson``: the trace of the server's first steps, up to ``max_trace_bytes``.

A server deletes temporary files and snapshots that it no longer needs, so give backups other names.
"""

import shlex
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, fields
from ipaddress import ip_address
from pathlib import Path
from types import MappingProxyType
from typing import Annotated, NamedTuple

import msgspec
from msgspec import Meta, Struct

from raft_ref.cluster.io.limits import LIMIT_HELP, ClientLimits, client_limits, parse_size
from raft_ref.cluster.io.settings_migration import upgrade_settings
from raft_ref.cluster.server.compaction import SnapshotPolicy
from raft_ref.cluster.server.replication import server_config
from raft_ref.cluster.server.storage import Identity
from raft_ref.cluster.server.timers import Timing
from raft_ref.config import Config
from raft_ref.support.documents import read_toml
from raft_ref.support.errors import InputError
from raft_ref.support.text import abridged
from raft_ref.types import NodeId

MAX_CLUSTER = 200
"""The longest name of a cluster, in characters."""

CLIENTS_TIMEOUT = 5.0
"""The seconds after which redis-py, by default, sends a command again."""

LONG_TIMEOUT = 50.0
"""An election timeout of this many seconds was probably meant as milliseconds."""

DATABASE = "raft.db"
TRACE = "trace.ndjson"
MAX_TRACE_BYTES = 16_000_000
SECRET = "secret"  # noqa: S105 - a name
PASSWORD = "password"  # noqa: S105 - a name
OPTIONS: Mapping[str, str] = {
    PASSWORD: "A file with the password that clients must give (AUTH).",
    **LIMIT_HELP,
}
"""Settings that the command line can override, with their help texts."""

type Options = Mapping[str, str]


class SettingsError(Exception):
    """The settings cannot be used. The message says which file, where in it, and why."""


class Address(NamedTuple):
    """An address to listen on or to connect to."""

    host: str
    port: int

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    @property
    def is_loopback(self) -> bool:
        """Whether only this machine can reach it."""
        return self.host == "localhost" or ip_address(self.host).is_loopback

    @property
    def is_any(self) -> bool:
        """Whether it stands for all addresses of a machine, so that it only serves to listen."""
        return self.host != "localhost" and ip_address(self.host).is_unspecified


@dataclass(frozen=True, slots=True)
class Certificates:
    """Files in PEM by which servers authenticate each other."""

    certificate: Path
    key: Path
    authority: Path


@dataclass(frozen=True, slots=True)
class Settings:
    """The settings of one server."""

    config: Config
    cluster: str
    directory: Path
    client: Address
    servers: Mapping[NodeId, Address]
    timing: Timing
    trace: bool
    metrics: Address | None
    certificates: Certificates | None
    secret: Path | None = None
    """A file with the secret that all servers share."""
    limits: ClientLimits = field(default_factory=ClientLimits)
    warnings: tuple[str, ...] = ()
    """The settings that should be changed, each with how."""
    password: Path | None = None
    """A file with the password that clients must give."""
    joins: bool = False
    """Whether the server is no founder of its cluster."""
    max_trace_bytes: int = MAX_TRACE_BYTES
    """The size at which the trace ends; 0 for no limit."""
    snapshots: SnapshotPolicy = field(default_factory=SnapshotPolicy)

    @property
    def identity(self) -> Identity:
        """The identity that is stored with the state."""
        founders = () if self.joins else tuple(sorted(self.servers))
        return Identity(self.config.id, self.cluster, founders)

    @property
    def database_path(self) -> Path:
        """The file with the persistent state."""
        return self.directory / DATABASE

    @property
    def trace_path(self) -> Path:
        """The file with the trace."""
        return self.directory / TRACE


class _Tls(Struct, frozen=True, forbid_unknown_fields=True):
    certificate: str
    key: str
    authority: str


class _File(Struct, frozen=True, forbid_unknown_fields=True):
    """The content of the file."""

    id: NodeId
    directory: str
    client: str
    servers: dict[str, str]
    cluster: Annotated[str, Meta(min_length=1, max_length=MAX_CLUSTER)]
    secret: str | None = None
    password: str | None = None
    insecure: bool = False
    join: bool = False
    trace: bool = False
    max_trace_bytes: Annotated[int, Meta(ge=0)] = MAX_TRACE_BYTES
    metrics: str | None = None
    timing: dict[str, float] = {}
    snapshots: dict[str, int | str] = {}
    clients: dict[str, int | str] = {}
    tls: _Tls | None = None


_IN_TABLES: Mapping[str, tuple[tuple[type, ...], str]] = {
    "servers": ((str,), 'an address in quotes, such as "127.0.0.1:7101"'),
    "timing": ((int, float), "a number of seconds, such as 0.5"),
    "snapshots": ((int, str), 'a whole number, or a size in quotes, such as "4mb"'),
    "clients": ((int, str), 'a whole number, or a text in quotes, such as "64mb"'),
}


def read_settings(path: Path, options: Options = MappingProxyType({})) -> Settings:
    """The settings in a file, overridden by options (see `OPTIONS`).

    Raises:
        SettingsError: if they cannot be used.
    """
    try:
        content, warnings = upgrade_settings(read_toml(path), MAX_CLUSTER)
        _check_names_and_tables(content)
        found = _with_options(msgspec.convert(content, _File), options)
        return _settings(found, path.parent, warnings)
    except OSError as error:
        raise SettingsError(f"cannot read {path}: {error.strerror}") from None
    except InputError as error:
        raise SettingsError(str(error)) from None
    except (ValueError, TypeError, msgspec.ValidationError) as error:
        raise SettingsError(abridged(f"{path}: {error}")) from None


def check_limits(options: Options) -> None:
    """Raise `SettingsError` if a limit for clients among ``options`` is invalid."""
    try:
        client_limits(_limits_in(options))
    except ValueError as error:
        raise SettingsError(abridged(str(error))) from None


def _limits_in(options: Options) -> Options:
    return {name: value for name, value in options.items() if name != PASSWORD}


def _check_names_and_tables(content: Mapping[str, object]) -> None:
    """Refuse what `msgspec` would, but with the name of the setting, and what to do."""
    known = _File.__struct_fields__
    for name, table in content.items():
        if name not in known:
            raise ValueError(f"there is no setting {name}; the settings are {', '.join(known)}")
        # In TOML, a setting below a table's header belongs to that table, which is easy to miss.
        for key, value in table.items() if isinstance(table, dict) else ():
            if key in known:
                raise ValueError(f"{key} is in [{name}]: move its line above the first table")
            kinds, expected = _IN_TABLES.get(name, ((type(value),), ""))
            if type(value) not in kinds:
                raise ValueError(f"{key} in [{name}] must be {expected}, not {value!r}")


def _with_options(found: _File, options: Options) -> _File:
    limits = _limits_in(options)
    files = {name: str(Path(options[name]).absolute()) for name in options if name not in limits}
    return msgspec.structs.replace(found, clients={**found.clients, **limits}, **files)


def _settings(found: _File, base: Path, warnings: list[str]) -> Settings:
    servers = {_server(name): parse_address(text) for name, text in found.servers.items()}
    if len(servers) < len(found.servers):
        raise ValueError("[servers] names a server twice")
    if len(set(servers.values())) < len(servers):
        raise ValueError("[servers] gives two servers the same address")
    config = server_config(found.id, frozenset(servers))
    if found.join and len(servers) == 1:
        raise ValueError("with join = true, [servers] must also name a member of the cluster")
    client = parse_address(found.client)
    metrics = None if found.metrics is None else parse_address(found.metrics)
    if len(servers) > 1 and found.secret is None and found.tls is None:
        if not servers[found.id].is_loopback:
            where = f"servers.{found.id} = {str(servers[found.id])!r}"
            raise ValueError(_no_secret(f"other machines can reach {where}", base))
        warnings = [*warnings, _no_secret("any process on this machine can act as one", base)]
    if not found.insecure:
        if found.password is None:
            _require_loopback("client", client, 'set password = "FILE"')
        if found.tls is None:
            _require_loopback(f"servers.{found.id}", servers[found.id], "use certificates ([tls])")
        if metrics is not None:
            _require_loopback("metrics", metrics, "use a loopback address")
    timing = _timing(found.timing)
    warnings = [*warnings, *_risks(found, client, timing)]
    return Settings(
        config=config,
        cluster=found.cluster,
        directory=base / found.directory,
        client=client,
        servers=servers,
        timing=timing,
        trace=found.trace,
        max_trace_bytes=found.max_trace_bytes,
        metrics=metrics,
        certificates=None if found.tls is None else _certificates(found.tls, base),
        secret=None if found.secret is None else base / found.secret,
        limits=client_limits(found.clients),
        warnings=tuple(warnings),
        password=None if found.password is None else base / found.password,
        joins=found.join,
        snapshots=_snapshots(found.snapshots),
    )


def _risks(found: _File, client: Address, timing: Timing) -> Iterator[str]:
    if found.directory.startswith("~"):
        yield f"directory = {found.directory!r} is beside the settings: ~ is not expanded"
    if timing.election_timeout >= LONG_TIMEOUT:
        yield (
            f"election_timeout = {timing.election_timeout:g} is in seconds, not milliseconds: the "
            "cluster has no leader for that long after a start or a failure"
        )
    if found.password is None and not client.is_loopback:
        yield (
            f"client = {str(client)!r} can be reached from other machines without a password: add "
            'the line password = "FILE", with a file that holds one and that only you can read'
        )
    if timing.request_timeout >= CLIENTS_TIMEOUT:
        yield (
            f"request_timeout = {timing.request_timeout:g} is not below the {CLIENTS_TIMEOUT:g} s "
            "after which redis-py sends a write again, which may then be applied twice: lower it"
        )


def _no_secret(consequence: str, base: Path) -> str:
    file = shlex.quote(str(base / SECRET))
    return (
        f"servers cannot authenticate each other, and {consequence}: add the line "
        f'secret = "{SECRET}" at the top of the settings of all servers, and give each a copy of '
        f"the file that (umask 077; head -c 32 /dev/urandom | base64 > {file}) makes; or use "
        "certificates ([tls])"
    )


def _certificates(tls: _Tls, base: Path) -> Certificates:
    return Certificates(base / tls.certificate, base / tls.key, base / tls.authority)


def _timing(found: Mapping[str, float]) -> Timing:
    known = [each.name for each in fields(Timing)]
    for name in found:
        if name not in known:
            raise ValueError(f"[timing] has no {name}; it has {', '.join(known)}")
    return Timing(**found)


def _snapshots(found: Mapping[str, int | str]) -> SnapshotPolicy:
    known = [each.name for each in fields(SnapshotPolicy)]
    for name in found:
        if name not in known:
            raise ValueError(f"[snapshots] has no {name}; it has {', '.join(known)}")
    return SnapshotPolicy(**{name: parse_size(name, value) for name, value in found.items()})


def _server(name: str) -> NodeId:
    if not name.isdecimal():
        raise ValueError(f"[servers] must name servers by number, not {name!r}")
    return int(name)


def parse_address(text: str) -> Address:
    """The address that is written ``host:port``. Raises `ValueError`."""
    host, _, port = text.rpartition(":")
    host = host.removeprefix("[").removesuffix("]")
    if not port.isdecimal() or not 0 < int(port) < 65536:
        raise ValueError(f"an address must be host:port, with a port from 1 to 65535, not {text!r}")
    if host != "localhost":
        try:
            ip_address(host)
        except ValueError:
            raise ValueError(
                f"the host in {text!r} must be an IP address or localhost; names are not resolved"
            ) from None
    return Address(host, int(port))


def _require_loopback(name: str, address: Address, remedy: str) -> None:
    if not address.is_loopback:
        raise ValueError(
            f"{name} = {str(address)!r} can be reached from other machines, and anybody who "
            f"reaches it can use it; {remedy}, or set insecure = true"
        )
