"""The settings files of the first release are accepted, and its servers are told to upgrade."""

import re
from dataclasses import astuple

import pytest

from raft_ref.cluster.io.handshake import MAX_HANDSHAKE, Accepting, Connecting
from raft_ref.cluster.io.settings import SettingsError, read_settings
from raft_ref.cluster.server.frames import Malformed
from raft_ref.cluster.server.storage import Identity

SHORTEST = """id = 1
directory = "data"
client = "127.0.0.1:7001"
[servers]
1 = "127.0.0.1:7101"
2 = "127.0.0.1:7102"
"""
TLS = '[tls]\ncertificate = "server.pem"\nkey = "server.key"\nauthority = "authority.pem"\n'
NAMED = 'cluster = "example"\n'


@pytest.fixture
def read(tmp_path):
    def read(text, **options):
        (tmp_path / "settings.toml").write_text(text, "utf-8")
        return read_settings(tmp_path / "settings.toml", options)

    return read


def test_the_defaults_are_those_of_d06e224_but_for_a_timeout_that_repeated_writes(read):
    settings = read(SHORTEST)
    assert (settings.cluster, settings.trace, settings.metrics) == ("raft-ref", False, None)
    assert astuple(settings.timing) == (0.5, 0.1, 3.0)


def test_every_key_of_d06e224_keeps_its_meaning(read, tmp_path):
    settings = read(
        f'{NAMED}trace = true\ninsecure = true\nmetrics = "192.0.2.1:9001"\n{SHORTEST}{TLS}'
        "[timing]\nelection_timeout = 2\nheartbeat_interval = 0.3\nrequest_timeout = 9.5\n"
    )
    assert settings.identity == Identity(1, "example", (1, 2))
    assert settings.database_path == tmp_path / "data/raft.db"
    assert (settings.trace, str(settings.metrics)) == (True, "192.0.2.1:9001")
    assert astuple(settings.timing) == (2, 0.3, 9.5)
    assert settings.certificates.authority == tmp_path / "authority.pem"
    (warning,) = settings.warnings
    assert "request_timeout = 9.5 is not below the 5 s" in warning


@pytest.mark.parametrize("host", ["127.0.0.1", "127.8.8.8", "localhost", "[::1]"])
def test_no_secret_is_a_warning_on_loopback(read, host):
    text = NAMED + SHORTEST.replace("127.0.0.1", host)
    (warning,) = read(text).warnings
    assert 'add the line secret = "secret"' in warning
    assert read(f'secret = "file"\n{text}').warnings == ()


@pytest.mark.parametrize("host", ["192.0.2.1", "0.0.0.0", "[::]"])  # noqa: S104 - only parsed
def test_elsewhere_the_error_gives_the_line_that_mends_it(read, tmp_path, host):
    text = "insecure = true\n" + SHORTEST.replace("127.0.0.1", host)
    with pytest.raises(SettingsError) as caught:
        read(text)
    line = re.search("add the line (.*) at the top", str(caught.value))[1]
    assert read(f"{line}\n{text}").secret == tmp_path / "secret"
    assert f"> {tmp_path / 'secret'})" in str(caught.value)


@pytest.mark.parametrize("line", ["", 'cluster = ""', f'cluster = "{"é/" * 3000}"'], ids=len)
def test_a_name_that_is_replaced_is_the_one_that_the_warning_gives(read, line):
    settings = read(f"{line}\n{SHORTEST}{TLS}")
    (warning,) = settings.warnings
    mended = read(f"{warning.partition('with the line ')[2]}\n{SHORTEST}{TLS}")
    assert (mended.identity, mended.warnings) == (settings.identity, ())
    assert len(Connecting(settings.identity, 2, None).hello) < MAX_HANDSHAKE


def test_different_names_stay_different_and_short_ones_stay(read):
    names = ["x" * 200, "x" * 200 + "a", "x" * 200 + "b", ""]
    found = [read(f'cluster = "{name}"\n{SHORTEST}').cluster for name in names]
    assert len(set(found)) == len(names)
    assert found[0] == names[0]


@pytest.mark.parametrize("secret", [None, b"a secret"])
def test_the_hello_of_d06e224_is_refused_with_the_remedy(secret):
    accepting = Accepting(Identity(2, "raft-ref", (1, 2)), secret, lambda _: True)
    hello = b'{"type":"hello","version":1,"cluster":"raft-ref","source":1,"destination":2}'
    with pytest.raises(Malformed, match=r"server 1 uses version 1 .*: stop all, upgrade"):
        accepting.receive(hello)
    assert accepting.source is None
