"""Connects the store to raft-ref as a Linux program that shows its state."""

import json
import runpy
from pathlib import Path

from raft_ref.program import State

Store = runpy.run_path(str(Path(__file__).with_name("adapter.py")))["Store"]


class StoreWithStates(Store):
    exact_states = True

    def state(self):
        shown = json.loads(self.ask("state"))
        return State(
            term=shown["Term"],
            role=shown["Role"],
            commit=shown["Commit"],
            voted_for=shown["VotedFor"],
            log=[(entry["Term"], entry["Value"]) for entry in shown["Log"]],
            first_index=shown["First"],
            applied=shown["Applied"],
        )
