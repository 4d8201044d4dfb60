"""The settings of a live server."""

from pathlib import Path

import pytest

from raft_ref.cluster.io.limits import ClientLimits
from raft_ref.cluster.io.settings import Address, SettingsError, read_settings

SERVERS = '[servers]\n1 = "127.0.0.1:1"\n2 = "[::1]:2"\n'
SHORTEST = 'id = 1\ndirectory = "d"\nclient = "localhost:3"\ncluster = "c"\nsecret = "s"\n'


def write(tmp_path: Path, text: str) -> Path:
    path = tmp_path / "settings.toml"
    path.write_text(text)
    return path


def test_the_shortest_settings(tmp_path: Path) -> None:
    settings = read_settings(write(tmp_path, SHORTEST + SERVERS))
    assert settings.config.servers == {1, 2}
    assert settings.directory == tmp_path / "d"
    assert settings.servers[2] == Address("::1", 2)
    assert str(settings.servers[2]) == "[::1]:2"
    assert settings.timing.election_timeout == 0.5
    assert (settings.trace, settings.metrics, settings.certificates) == (False, None, None)


def test_timing_can_be_set(tmp_path: Path) -> None:
    text = SHORTEST + SERVERS + "[timing]\nelection_timeout = 2.0\n"
    assert read_settings(write(tmp_path, text)).timing.election_timeout == 2.0


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("", "missing required field `id`"),
        ("id = 1\nid = 2", "Cannot overwrite a value"),
        (SHORTEST + "port = 1\n" + SERVERS, "there is no setting port; the settings are id, "),
        (SHORTEST + SERVERS + "join = true\n", "join is in [servers]: move its line above"),
        (SHORTEST + SERVERS + "3 = 7103\n", "3 in [servers] must be an address in quotes"),
        (
            SHORTEST + SERVERS + '[timing]\nelection_timeout = "500ms"\n',
            "election_timeout in [timing] must be a number of seconds, such as 0.5, not '500ms'",
        ),
        (SHORTEST.replace("1", '"one"') + SERVERS, "Expected `int`, got `str` - at `$.id`"),
        (SHORTEST.replace("1", "9") + SERVERS, "server 9 is not one of the servers [1, 2]"),
        (SHORTEST.replace(":3", "") + SERVERS, "a port from 1 to 65535, not 'localhost'"),
        (SHORTEST.replace(":3", ":99999") + SERVERS, "an address must be host:port"),
        (
            SHORTEST.replace("localhost", "example.org") + SERVERS,
            "must be an IP address or localhost",
        ),
        (SHORTEST + '[servers]\none = "127.0.0.1:1"\n', "must name servers by number, not 'one'"),
        (
            SHORTEST + '[servers]\n1 = "127.0.0.1:1"\n01 = "127.0.0.1:2"\n',
            "[servers] names a server twice",
        ),
        (SHORTEST + SERVERS + "[timing]\nelection_timeout = 0.01\n", "must be shorter than"),
        (
            SHORTEST + SERVERS + "[timing]\nelection = 1\n",
            "[timing] has no election; it has election_timeout, heartbeat",
        ),
        (
            SHORTEST + SERVERS + "[timing]\nrequest_timeout = nan\n",
            "must be longer than 0, and finite",
        ),
        (
            SHORTEST + SERVERS + "[timing]\nelection_timeout = inf\n",
            "must be longer than 0, and finite",
        ),
        (
            SHORTEST.replace('secret = "s"\n', "") + SERVERS.replace("127.0.0.1", "192.0.2.1"),
            "servers cannot authenticate each other, and other machines can reach servers.1",
        ),
        (SHORTEST.replace('"c"', "1") + SERVERS, "Expected `str`, got `int` - at `$.cluster`"),
        (SHORTEST + SERVERS + "[clients]\nmaxclients = 0\n", "maxclients must be at least 1"),
        (
            SHORTEST + SERVERS + "[clients]\nmaxclient = 1\n",
            "there is no limit maxclient; the limits are maxclients, timeout",
        ),
        (
            SHORTEST + SERVERS.replace("[::1]:2", "127.0.0.1:1"),
            "[servers] gives two servers the same address",
        ),
        (SHORTEST + SERVERS.replace(":2", ":0"), "with a port from 1 to 65535, not '[::1]:0'"),
    ],
)
def test_invalid_settings_are_one_line(tmp_path: Path, text: str, problem: str) -> None:
    with pytest.raises(SettingsError) as caught:
        read_settings(write(tmp_path, text))
    assert problem in str(caught.value)
    assert len(str(caught.value).splitlines()) == 1


def test_settings_that_were_probably_meant_otherwise_give_warnings(tmp_path: Path) -> None:
    text = SHORTEST.replace('"d"', '"~/d"') + SERVERS + "[timing]\nelection_timeout = 150\n"
    home, timeout = read_settings(write(tmp_path, text)).warnings
    assert "~ is not expanded" in home
    assert "in seconds, not milliseconds" in timeout


def test_a_missing_file_is_one_line(tmp_path: Path) -> None:
    with pytest.raises(SettingsError, match=r"cannot read .*: No such file"):
        read_settings(tmp_path / "nowhere.toml")


def test_the_command_line_overrides_the_file(tmp_path: Path) -> None:
    path = write(
        tmp_path, SHORTEST + SERVERS + '[clients]\nmaxclients = 3\nmaxmemory-clients = "1mb"\n'
    )
    assert read_settings(path).secret == tmp_path / "s"
    assert read_settings(path).limits.maxclients == 3
    settings = read_settings(path, {"password": "/other", "maxclients": "4", "timeout": "5"})
    assert settings.password == Path("/other")
    assert settings.limits == ClientLimits(maxclients=4, timeout=5, maxmemory_clients=2**20)


def test_a_single_server_needs_no_secret(tmp_path: Path) -> None:
    alone = SHORTEST.replace('secret = "s"\n', "") + '[servers]\n1 = "127.0.0.1:1"\n'
    assert read_settings(write(tmp_path, alone)).secret is None


OPEN = [
    ("client", SHORTEST.replace("localhost", "0.0.0.0") + SERVERS),  # noqa: S104
    ("servers.1", SHORTEST + SERVERS.replace("127.0.0.1", "192.0.2.1")),
    ("metrics", SHORTEST + 'metrics = "192.0.2.1:4"\n' + SERVERS),
]


@pytest.mark.parametrize(("name", "text"), OPEN)
def test_addresses_reachable_by_others_require_insecure(
    tmp_path: Path, name: str, text: str
) -> None:
    with pytest.raises(SettingsError, match=f"{name} = .* can be reached from other machines"):
        read_settings(write(tmp_path, text))
    read_settings(write(tmp_path, "insecure = true\n" + text))


def test_servers_with_certificates_may_use_any_address(tmp_path: Path) -> None:
    tls = '[tls]\ncertificate = "c"\nkey = "k"\nauthority = "a"\n'
    _, (_, text), _ = OPEN
    settings = read_settings(write(tmp_path, text + tls))
    assert settings.certificates is not None
    assert settings.certificates.key == tmp_path / "k"


def test_clients_beyond_loopback_need_a_password_or_cause_a_warning(tmp_path: Path) -> None:
    (_, text), *_ = OPEN
    (warning,) = read_settings(write(tmp_path, "insecure = true\n" + text)).warnings
    assert "without a password" in warning
    settings = read_settings(write(tmp_path, 'password = "p"\n' + text))
    assert (settings.password, settings.warnings) == (tmp_path / "p", ())
