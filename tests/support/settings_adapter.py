"""The core behind an adapter with settings. With ``bug=ID``, the setting ``FastPath`` has that bug.

``PreVote`` and ``disk`` change the declared features. The library refuses ``Sticky`` without
``PreVote``. The options ``refuses`` and ``panics`` name a ``Batch`` that fails at ``init``.
With ``mutant=ID``, all settings have that bug.
"""

import json
import sys

from model_check.stepped.protocol.core import CoreHost
from raft_ref.adapter import settings_in_force

FLAG = {"default": "false", "draw": ["true", "true", "false"]}
SETTINGS = [
    {"option": "fast", "name": "FastPath", "per_server": True, "fixed": ["false", "true"], **FLAG},
    {"option": "pre_vote", "name": "PreVote", "presets": {"shop": "true"}, **FLAG},
    {"option": "sticky", "name": "Sticky", **FLAG},
    {
        "option": "max_entries",
        "name": "Batch",
        "default": "1",
        "draw": ["1", "2", "8"],
        "per_server": True,
        "presets": {"shop": "64"},
    },
    {"option": "disk", "about": "writes lag", "default": "sync", "draw": ["sync", "async"]},
]


class SettingsHost:
    """Each server is that of a cluster of its own, which has its settings."""

    def reply(self, line):
        request = json.loads(line)
        if request["type"] != "init":
            return (
                self._hosts[request["node"]].reply(line).replace(b',"election_timer":"reset"', b"")
            )
        return json.dumps({"in_reply_to": request["msg_id"], **self._init(request)}).encode()

    def _init(self, request):
        given, self._hosts = request["options"], {node: CoreHost() for node in request["nodes"]}
        settings, states = settings_in_force(SETTINGS, given, len(self._hosts)), []
        for node, host in self._hosts.items():
            options = {each["option"]: each["values"][node - 1] for each in settings}
            if (options["sticky"], options["pre_vote"]) == ("true", "false"):
                return {"type": "error", "code": 10, "text": "Sticky needs PreVote"}
            for name, code in ("refuses", 10), ("panics", 13):
                if given.get(name) == options["max_entries"]:
                    return {"type": "error", "code": code, "text": "bad Batch"}
            if options.pop("fast") == "true" and "bug" in given:
                options["mutant"] = given["bug"]
            if "mutant" in given:
                options["mutant"] = given["mutant"]
            reply = json.loads(host.reply(json.dumps(request | {"options": options})))
            if reply["type"] == "error":
                return reply
            states.append(reply["states"][node - 1])
        # A server with a bug does not report its timer, so none does.
        reply["reports"] = [name for name in reply["reports"] if name != "election_timer"]
        return reply | {"name": "configurable", "settings": settings, "states": states}


HOST = SettingsHost()


def main():
    for answer in map(HOST.reply, sys.stdin):
        print(answer.decode(), flush=True)


if __name__ == "__main__":
    main()
