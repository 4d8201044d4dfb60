"""The life of one live cluster, with the commands and the mistakes of an operator."""

import re
import shutil
from dataclasses import replace

import pytest

from model_check.cli.main import run
from raft_ref.cluster.io.admin import Admin, AdminError
from raft_ref.cluster.io.local_cluster import LocalCluster, Member, wait_for
from raft_ref.cluster.io.secret import make_secret
from raft_ref.cluster.io.session import SessionClient
from raft_ref.cluster.io.wire import with_length
from tests.support.untested import UNTESTED

SETTINGS = "\n[snapshots]\nentries = 10\nchunk = 100\n"


class Operated:
    def __init__(self, cluster):
        self.cluster, self.members = cluster, cluster.members

    def order(self, capsys, *words, code=0):
        given = [] if "--config" in words else ["--dir", self.cluster.directory]
        found = run(["cluster", *map(str, (*words, *given))])
        out, err = capsys.readouterr()
        assert found == code, out + err
        self.cluster.discover()
        self.members = self.cluster.members
        return out + err

    def count(self, times=1):
        with SessionClient(self.cluster.addresses) as client:
            return [client.incr("n") for _ in range(times)][-1]


def last_words(member, code=2):
    member.start()
    wait_for(lambda: not member.is_running, f"{member} to end")
    assert member.wait() == code
    return member.last_log_message()


@pytest.fixture(scope="module")
def it(tmp_path_factory):
    with LocalCluster(tmp_path_factory.mktemp("cluster"), 2, more=SETTINGS) as cluster:
        operated = Operated(cluster)
        assert operated.count(30) == 30
        yield operated


def test_the_life_of_a_cluster(it, capsys, tmp_path):
    for part in (
        a_wrong_secret_and_wrong_orders_are_refused,
        a_server_is_added_while_it_is_down,
        an_older_copy_and_an_empty_directory_are_refused,
        the_leader_is_removed,
        all_restart_with_their_first_settings,
    ):
        part(it, capsys, tmp_path)
    it.cluster.stop()
    assert run(["trace", UNTESTED, *map(str, it.cluster.traces)]) == 0, capsys.readouterr().out


def a_wrong_secret_and_wrong_orders_are_refused(it, capsys, tmp_path):
    make_secret(tmp_path / "other")
    with pytest.raises(AdminError, match="a different secret"):
        Admin(replace(it.members[1].settings, secret=tmp_path / "other")).remove(2)
    settings = ("--config", it.members[1].path)
    assert "S9 is no member" in it.order(capsys, "promote", 9, *settings, code=2)
    assert "must be host:port" in it.order(capsys, "add", 9, "nowhere", *settings, code=2)
    assert "give the NUMBER" in it.order(capsys, "add", *settings, code=2)
    with Admin(it.members[1].settings)._connected(1) as (connection, reader, _):
        connection.sendall(with_length(bytes(2000))[:4])
        assert reader.read() == b""


def a_server_is_added_while_it_is_down(it, capsys, _tmp_path):
    assert "S3 is a learner" in it.order(capsys, "add")
    assert re.search(r"S3 .* learner +no answer", it.order(capsys, "status"))
    assert it.count() == 31
    it.members[3].start()
    assert "is a voter" in it.order(capsys, "add", 3, "--wait", "30s")
    assert it.members[3].info()["snapshots_received"] != "0.0"


def an_older_copy_and_an_empty_directory_are_refused(it, capsys, tmp_path):
    it.order(capsys, "transfer", 1)
    member = it.members[2]
    member.stop()
    directory = member.path.parent
    for name in ("copy", "empty"):
        shutil.copytree(directory, directory.with_name(name))
    for path in [*directory.with_name("empty").iterdir()]:
        path.name == "settings.toml" or path.unlink()
    member.start()
    wait_for(lambda: (member.info() or {}).get("leader", "none") != "none", "its leader")
    member.stop()
    for name, problem in (("copy", "an older copy"), ("empty", "another data directory")):
        assert problem in last_words(Member(directory.with_name(name) / "settings.toml"))
    member.start()
    wait_for(member.info, "its start")
    assert it.count() == 32


def the_leader_is_removed(it, capsys, _tmp_path):
    it.order(capsys, "transfer", 1)
    assert it.order(capsys, "remove", 1) == "S1 is removed\n"
    wait_for(lambda: not it.members[1].is_running, "its end")
    assert (it.members[1].wait(), it.count()) == (0, 33)
    assert "was removed from the cluster" in last_words(it.members[1])


def all_restart_with_their_first_settings(it, capsys, _tmp_path):
    for number in (2, 3):
        it.members[number].kill()
    assert "no server can be asked" in it.order(capsys, "status", code=2)
    for number in (2, 3):
        it.members[number].start()
    assert it.count() == 34
    assert re.findall(r"^(S\d) ", it.order(capsys, "status"), re.MULTILINE) == ["S2", "S3"]
