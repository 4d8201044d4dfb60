"""The newest node-redis and ioredis, from npm, at their defaults."""

import shutil
import subprocess
from pathlib import Path

import pytest

from raft_ref.cluster.io.durable import write_durably
from raft_ref.cluster.io.local_cluster import LocalCluster

pytestmark = pytest.mark.slow("clients")


@pytest.fixture(scope="module")
def script(tmp_path_factory):
    if shutil.which("npm") is None:
        pytest.skip("npm is not installed")
    directory = tmp_path_factory.mktemp("node")
    command = ["npm", "install", "--prefix", str(directory), "--ignore-scripts", "redis", "ioredis"]
    subprocess.run(command, check=True, capture_output=True)  # noqa: S603
    return shutil.copy(Path(__file__).with_name("clients.mjs"), directory)


@pytest.mark.parametrize("password", [[], ["open sesame"]])
def test_both_clients_work_at_every_server(script, tmp_path, password):
    write_durably(tmp_path / "password", "".join(password))
    options = {"password": str(tmp_path / "password")} if password else {}
    with LocalCluster(tmp_path, 2, trace=False, options=options) as cluster:
        cluster.wait_for_leader()
        for address in cluster.addresses:
            command = ["node", script, str(address.port), *password]
            done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=60)  # noqa: S603
            assert (done.returncode, done.stderr, len(done.stdout.split())) == (0, "", 5)
