"""The adapter for etcd 3.4, by its JSON gateway. The option ``flags`` adds to its command line.
With the option ``join``, server 1 begins alone, and the others are added one by one."""

import json
from base64 import b64decode, b64encode
from urllib.request import urlopen

from raft_ref.program import Program


class Etcd(Program):
    election_timeout = 1.0

    def command(self):
        peer, client = f"http://{self.host}:2380", f"http://{self.host}:2379"
        joins = "join" in self.options
        first = self.members[: self.id] if joins else self.members
        settings = {
            "name": f"s{self.id}",
            "data-dir": self.dir,
            "initial-cluster": ",".join(f"s{it}=http://{self.hosts[it]}:2380" for it in first),
            "initial-cluster-state": "existing" if joins and self.id > 1 else "new",
            "election-timeout": 500,  # the shortest, in milliseconds
            "snapshot-count": self.snapshot_threshold(),
            **dict.fromkeys(("listen-peer-urls", "initial-advertise-peer-urls"), peer),
            **dict.fromkeys(("listen-client-urls", "advertise-client-urls"), client),
        }
        flags = (f"--{name}={value}" for name, value in settings.items())
        return ["etcd", *flags, *self.options.get("flags", "").split()]

    def set_up_cluster(self):
        for member in self.members[len(self.post("cluster/member/list", {})["members"]) :]:
            self.post("cluster/member/add", {"peerURLs": [f"http://{self.hosts[member]}:2380"]})
        for member in self.members:  # one that has joined answers reads
            self.post("kv/range", {"key": "AA=="}, self.hosts[member])

    def post(self, path, body, host=None):
        url = f"http://{host or self.host}:2379/v3/{path}"
        with urlopen(url, json.dumps(body).encode()) as answer:
            return json.load(answer)

    def ask(self, path, **fields):
        return self.post(
            path, {name: b64encode(it.encode()).decode() for name, it in fields.items()}
        )

    def write(self, key, value):
        self.ask("kv/put", key=key, value=value)

    def read(self, key):
        found = self.ask("kv/range", key=key).get("kvs")
        return b64decode(found[0]["value"]) if found else None

    def delete(self, key):
        self.ask("kv/deleterange", key=key)
