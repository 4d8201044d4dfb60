"""The adapter for etcd 3.4, by its JSON gateway. The option ``flags`` adds to its command line."""

import json
from base64 import b64decode, b64encode
from urllib.request import urlopen

from raft_ref.program import Program


class Etcd(Program):
    election_timeout = 1.0

    def command(self):
        peer, client = f"http://{self.host}:2380", f"http://{self.host}:2379"
        settings = {
            "name": f"s{self.id}",
            "data-dir": self.dir,
            "initial-cluster": ",".join(
                f"s{it}=http://{self.hosts[it]}:2380" for it in self.members
            ),
            "election-timeout": 500,  # the shortest, in milliseconds
            "snapshot-count": self.snapshot_threshold(),
            **dict.fromkeys(("listen-peer-urls", "initial-advertise-peer-urls"), peer),
            **dict.fromkeys(("listen-client-urls", "advertise-client-urls"), client),
        }
        flags = (f"--{name}={value}" for name, value in settings.items())
        return ["etcd", *flags, *self.options.get("flags", "").split()]

    def ask(self, path, **fields):
        body = {name: b64encode(text.encode()).decode() for name, text in fields.items()}
        with urlopen(f"http://{self.host}:2379/{path}", json.dumps(body).encode()) as answer:
            return json.load(answer)

    def write(self, key, value):
        self.ask("v3/kv/put", key=key, value=value)

    def read(self, key):
        found = self.ask("v3/kv/range", key=key).get("kvs")
        return b64decode(found[0]["value"]) if found else None

    def delete(self, key):
        self.ask("v3/kv/deleterange", key=key)
