"""The reference core with faults in the entries it applies and the leaders it names to clients.

``--option reports=applied,redirect`` sets what it reports, ``--option fault=NAME`` the fault.
"""

from __future__ import annotations

from adapter import ReferenceServer

from raft_ref import Event, Follower, Leader
from raft_ref.adapter import Json, serve


class FaultyServer(ReferenceServer):
    """A server that applies entries or redirects clients differently from the core."""

    def __init__(self, node: int, nodes: list[int], options: dict[str, str]) -> None:
        self._fault = options.get("fault", "")
        self._reports = options.get("reports", "applied,redirect").split(",")
        super().__init__(node, nodes, {})
        self._late: list[Json] = []
        self._former: int | None = None
        """The last leader it followed, in any term."""

    def applied(self) -> list[Json]:
        applied: list[Json] = super().applied()
        if self._fault == "skips":
            return [each for each in applied if each["index"] != 1]
        if self._fault == "twice":
            return [each for each in applied for _ in range(2)]
        if self._fault == "late":  # with the next event, which is allowed
            self._late, applied = applied, self._late
        return applied

    def _step(self, event: Event) -> list[Json]:
        messages: list[Json] = super()._step(event)
        if isinstance(self._state.role, Follower):
            self._former = self._state.role.leader or self._former
        return messages

    def restart(self) -> list[Json]:
        self._late = []
        messages: list[Json] = super().restart()
        return messages

    def redirect(self) -> int | None:
        named: int | None = super().redirect()
        if isinstance(self._state.role, Leader):
            return named
        if self._fault == "names-vote":
            named = self._state.voted_for
        if self._fault == "names-former":
            named = self._former
        return named

    def fingerprint(self) -> str:
        return f"{super().fingerprint()} {self._late} {self._former}"

    def provides(self, method: str) -> bool:
        is_chosen = method not in ("applied", "redirect") or method in self._reports
        return is_chosen and super().provides(method)


if __name__ == "__main__":
    serve("faulty", FaultyServer)
