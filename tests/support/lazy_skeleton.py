"""The Python skeleton, which here stores only before it sends or commits, and reports no disk.

With ``--option unstored=KIND``, it does not store before messages of that kind, which is a bug.
"""

import copy
import json

from model_check.adapters.skeletons.python.adapter import ExampleServer
from raft_ref.adapter import serve


class LazyServer(ExampleServer):
    def __init__(self, node, nodes, options):
        self.stored, self.unstored = (0, None, []), options.get("unstored")
        super().__init__(node, nodes, options)

    def restart(self):
        self.term, self.vote, self.log = copy.deepcopy(self.stored)
        return super().restart()

    def fingerprint(self):
        return json.dumps(vars(self), sort_keys=True)

    def _store(self):
        self.stored = copy.deepcopy((self.term, self.vote, self.log))

    def _advance_commit(self):
        self._store()
        super()._advance_commit()

    def _message(self, to, kind, **fields):
        if kind != self.unstored:
            self._store()
        return super()._message(to, kind, **fields)

    def deliver(self, source, payload):
        """Reject an outdated leader, which then learns a term without sending anything."""
        kind, m = json.loads(payload)
        if kind == "AppendEntries" and m["term"] < self.term:
            return [self._message(source, "AppendEntriesReply", success=False, match_index=0)]
        return super().deliver(source, payload)


if __name__ == "__main__":
    serve("lazy", LazyServer)
