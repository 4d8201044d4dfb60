"""An adapter for the core with changing members. ``--option style=`` names a legal variation:

- ``joiners-know-nobody``: the initial voters are in entry 1, and the other servers start empty.
- ``reports-little``: no ``members``, ``commit_index`` or ``applied``.
- ``has-disk``: it reports an asynchronous disk, on which no write is ever outstanding.
- ``sole-voter-waits``: the same, and it declares that.

``--option mistake=`` makes the adapter report something wrongly.
"""

from raft_ref import Entry, Event, Log, Members, NodeState, PersistentState
from raft_ref.adapter import Json, serve
from tests.peers.reference.adapter import ReferenceServer


class ChangingServer(ReferenceServer):
    def __init__(self, node: int, nodes: list[int], options: dict[str, str]) -> None:
        self._style, self._mistake = options.pop("style", ""), options.pop("mistake", "")
        super().__init__(node, nodes, {"single_server_changes": "true", **options})

    def bootstrap(self, voters: list[int]) -> None:
        super().bootstrap([*self._config.servers] if self._mistake == "ignores-voters" else voters)
        if self._style == "joiners-know-nobody":
            first = [Entry(1, None, Members.all_voting(voters))] * (self._config.id in voters)
            log = Log((*first,), snapshot_members=Members(frozenset()))
            self._state = NodeState(PersistentState(current_term=len(first), log=log))

    def change(self, members: Json) -> list[Json]:
        return [] if self._mistake == "never-changes" else super().change(members)

    def state(self) -> Json:
        shown = super().state()
        if self._style == "reports-little":
            del shown["members"], shown["commit_index"]
        if self._mistake == "no-base":
            del shown["snapshot_members"]
        if self._style in ("has-disk", "sole-voter-waits"):
            stored = ("current_term", "voted_for", "log", "snapshot_members")
            shown["disk"] = {"durable": {name: shown[name] for name in stored}, "writes": []}
        return shown

    def sole_voter_waits(self) -> bool:
        return self._style == "sole-voter-waits"

    def provides(self, method: str) -> bool:
        return (self._style, method) != ("reports-little", "applied") and super().provides(method)

    def _step(self, event: Event) -> list[Json]:
        messages = super()._step(event)
        sent = [entry for each in messages for entry in each["fields"].get("entries", ())]
        for entry in {"not-sent": sent, "not-applied": self._applied}.get(self._mistake, ()):
            entry.pop("members", None)
        return messages


if __name__ == "__main__":
    serve("changing", ChangingServer)
