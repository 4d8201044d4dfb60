"""Compares what a Raft's servers tell clients about their writes with what is later committed.

This is the work behind the property `ClientAnswers`. A check passes each step of a run to
`WriteHistory.after`, which returns a new history with the requests, answers and commits so far. A
step costs no more in a long run. A *core* is raft-ref's own Raft, or a changed copy of it.

An answer counts as wrong only if no way of matching answers, requests and entries makes it right:

- Two requests may have the same command, and a server may append a configuration by itself.
- A forwarded command may be duplicated, and so be applied twice.
- The outputs of a core do not name their request.
- With an asynchronous disk, an acceptance is observed before the entry is durable.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import NamedTuple

from raft_ref.events import Apply, Restart
from raft_ref.types import Entry, Index, Log, Members, NodeId, Term
from spec.describe import indexed_entry
from spec.observation.answers import (
    ClientAnswer,
    ClientWrite,
    accepts_before_writing,
    answers_in,
    requested_write,
    write_text,
)
from spec.observation.changed import shallow_copy
from spec.properties.answers.promises import IndexPromise, carries
from spec.properties.answers.shared_map import SharedMap
from spec.properties.figure_3 import RaftStep, newly_committed


class _WriteRequests(NamedTuple):
    """All requests for one write."""

    servers: frozenset[NodeId] = frozenset()
    total: int = 0
    appended: tuple[Index, Term] | None = None
    """The entry that the last one got in its own step."""
    committed: Index | None = None
    refused: int = 0
    placed: int = 0
    """Those that were given an index in their own step, and so were not forwarded."""


class _ServerClients(NamedTuple):
    """The requests to one server, which are numbered. Counts begin anew at a restart."""

    first: int = 0
    end: int = 0
    unanswered: int = 0
    refusable: int = 0
    """Those that are not refused."""
    committed: int = 0
    refused_below: int = 0
    """The last refusal that names no write is for a request below this number."""
    spare: int = 0
    """How many more of those requests may be committed."""
    crashes: int = 0


_NO_REQUESTS = _WriteRequests()
_NO_CLIENTS = _ServerClients()
_REFUSED_WRITE = "a refused write takes effect"
_HARM_OF_OUTCOME = {
    "refused": _REFUSED_WRITE,
    "committed": "another entry replaces an acknowledged write",
}
"""The harm if the committed log contradicts an answer with this outcome."""


class WriteHistory:
    """The memory of `ClientAnswers`. Only `after` changes one, and only its own new copy."""

    def __init__(self) -> None:
        self.broken: str | None = None
        """The first answer that has turned out wrong."""
        self.harm = ""
        """What its client suffers; empty if the client is only told the wrong outcome."""
        self._requests: SharedMap[ClientWrite, _WriteRequests] = SharedMap()
        self._promises: SharedMap[Index, tuple[IndexPromise, ...]] = SharedMap()
        self._origins: SharedMap[tuple[Index, Term], tuple[NodeId, int]] = SharedMap()
        """By entry, the server and the number of the request in whose step it was appended."""
        self._committed: SharedMap[Index, Entry] = SharedMap()
        self._last_committed = 0
        self._clients: dict[NodeId, _ServerClients] = {}

    def after(self, step: RaftStep) -> WriteHistory:
        """The history with one more step."""
        write = requested_write(step.event)
        commits = self._commits(step)
        answers = answers_in(step.event, step.after, step.outputs)
        is_restart = isinstance(step.event, Restart)
        if write is None and not (answers or commits or is_restart):
            return self
        new = shallow_copy(self)
        new._clients = {step.node: _NO_CLIENTS, **self._clients}
        if write is not None:
            new._request(step, write, answers)
        for answer in answers:
            new._answer_later(step, answer)
        for index, entry in commits:
            new._commit(index, entry)
        if is_restart:
            old = new._clients[step.node]
            crashes = old.crashes + accepts_before_writing(step.after)
            new._clients[step.node] = _ServerClients(old.end, old.end, crashes=crashes)
        return new

    def _fail(self, explanation: str, harm: str = "") -> None:
        if self.broken is None:
            self.broken = explanation
            self.harm = harm

    # --- requests and answers ------------------------------------------------------------------

    def _request(self, step: RaftStep, write: ClientWrite, answers: list[ClientAnswer]) -> None:
        """Note a request, and take its own answer out of ``answers``."""
        node = step.node
        clients = self._clients[step.node]
        old = self._of(write)
        if appended := next(_appended(step, write), None):
            self._origins = self._origins.put(appended, (node, clients.end))
        own = _take_own(answers, write, is_alone=not clients.unanswered, is_first=not old.total)
        is_refused = own is not None and own.outcome == "refused"
        is_placed = (
            own is not None and own.outcome in ("accepted", "committed") and own.index is not None
        )
        counts = old.refused + is_refused, old.placed + is_placed
        new = _WriteRequests(old.servers | {node}, old.total + 1, appended, old.committed, *counts)
        self._requests = self._requests.put(write, new)
        self._clients[node] = _ServerClients(
            clients.first,
            clients.end + 1,
            clients.unanswered + (own is None),
            clients.refusable + (not is_refused),
            *clients[4:],
        )
        if own is not None:
            self._promise(step, own, appended, is_new=True)

    def _of(self, write: ClientWrite) -> _WriteRequests:
        return self._requests.get(write) or _NO_REQUESTS

    def _answer_later(self, step: RaftStep, answer: ClientAnswer) -> None:
        node = step.node
        write = answer.write
        clients = self._clients[step.node]
        if write is not None:
            self._answer_by_name(step, answer, write)
            return
        self._clients[node] = clients._replace(unanswered=max(0, clients.unanswered - 1))
        if answer.outcome == "refused":
            self._refuse_some(node)
        elif clients.unanswered and _may_be_for_client(answer, step.after.log):
            self._promise(step, answer, None)

    def _answer_by_name(self, step: RaftStep, answer: ClientAnswer, write: ClientWrite) -> None:
        requests = self._of(write)
        if not requests.total:
            self._fail(f"S{step.node} answered that {answer}, but no client has asked for that")
        if step.node not in requests.servers:  # forwarded: its client waits elsewhere
            return
        is_for_last = requests.total == 1
        if answer.outcome == "refused":
            requests = requests._replace(refused=requests.refused + 1)
            self._requests = self._requests.put(write, requests)
            self._check_refusals(write, requests)
            is_for_last = requests.refused >= requests.total
        self._promise(step, answer, requests.appended if is_for_last else None)

    def _refuse_some(self, node: NodeId) -> None:
        clients = self._clients[node]
        if not clients.refusable:  # it repeats a refusal
            return
        spare = clients.refusable - 1 - clients.committed
        self._clients[node] = clients._replace(
            refusable=clients.refusable - 1, refused_below=clients.end, spare=spare
        )
        if spare < 0:
            self._fail(
                f"S{node} refuses a write, but all that it had taken are committed", _REFUSED_WRITE
            )

    def _promise(
        self,
        step: RaftStep,
        answer: ClientAnswer,
        appended: tuple[Index, Term] | None,
        *,
        is_new: bool = False,
    ) -> None:
        """Note what ``answer`` says of an index; its request is known to be ``appended`` there."""
        if answer.outcome == "refused" and appended:
            answer = replace(answer, index=appended[0], term=appended[1])
        elif answer.outcome in ("refused", "unknown") or answer.index is None:
            return  # `spec.properties.key_value` judges an acknowledgement without an index
        index = answer.index or 0
        promise = IndexPromise(step.node, answer, self._clients[step.node].crashes, is_new)
        if appended and (entry := _misplaced(answer, appended[0], step.after.log)):
            self._fail(f"{promise}, but appended {indexed_entry(appended[0], entry)}")
        earlier = self._promises.get(index) or ()
        for each in filter(self._binds, earlier):
            if promise.shares_entry_with(each):
                self._fail(f"two writes share an entry: {each}, and then {promise}")
        self._promises = self._promises.put(index, (*earlier, promise))
        if index <= self._last_committed and (entry := self._committed.get(index)):
            self._check_promise(promise, index, entry)

    def _binds(self, promise: IndexPromise) -> bool:
        """A leader that has lost an entry in a crash may lead the same term again."""
        is_final = promise.answer.outcome == "committed"
        return is_final or promise.crashes == self._clients[promise.server].crashes

    # --- commits -------------------------------------------------------------------------------

    def _commits(self, step: RaftStep) -> list[tuple[Index, Entry]]:
        """The entries that no server has committed or applied before."""
        after = step.after
        last = self._last_committed
        found = []
        if after.commit_index > last:
            found = [each for each in newly_committed(step) if each[0] > last]
            last = found[-1][0] if found else last
        applied = (it for it in step.outputs if isinstance(it, Apply) and it.index > last)
        return found + [(each.index, each.entry) for each in applied]

    def _commit(self, index: Index, entry: Entry) -> None:
        if index <= self._last_committed:
            return
        self._committed = self._committed.put(index, entry)
        self._last_committed = index
        promises = self._promises.get(index) or ()
        for promise in filter(self._binds, promises):
            self._check_promise(promise, index, entry)
        if origin := self._origins.get((index, entry.term)):
            self._count_commit(*origin, index, entry)
        if entry.payload is None or not (requests := self._requests.get(entry.payload)):
            return
        requests = requests._replace(committed=index)
        self._requests = self._requests.put(entry.payload, requests)
        self._check_refusals(entry.payload, requests)
        is_named = any(each.answer.term in (None, entry.term) for each in promises)
        if requests.placed == requests.total and not is_named:
            where = indexed_entry(index, entry)
            self._fail(f"{where} is committed, but its client was told another index or term")

    def _count_commit(self, node: NodeId, number: int, index: Index, entry: Entry) -> None:
        clients = self._clients[node]
        if number < clients.first:
            return
        spare = clients.spare - (number < clients.refused_below)
        self._clients[node] = clients._replace(committed=clients.committed + 1, spare=spare)
        if spare < 0:
            where = indexed_entry(index, entry)
            self._fail(
                f"S{node} took a write and later refused it, but {where} is committed",
                _REFUSED_WRITE,
            )

    def _check_promise(self, promise: IndexPromise, index: Index, entry: Entry) -> None:
        if promise.is_broken_by(entry):
            harm = _HARM_OF_OUTCOME.get(promise.answer.outcome, "")
            self._fail(f"{promise}, but {indexed_entry(index, entry)} is committed", harm)

    def _check_refusals(self, write: ClientWrite, requests: _WriteRequests) -> None:
        if requests.committed is not None and requests.refused >= requests.total:
            where = f"index {requests.committed}"
            self._fail(
                f"{write_text(write)} was refused, but it is committed at {where}", _REFUSED_WRITE
            )


def _take_own(
    answers: list[ClientAnswer], write: ClientWrite, *, is_alone: bool, is_first: bool
) -> ClientAnswer | None:
    """Remove the answer to the request of this step, if it is clear which that is: the request
    ``is_alone`` in having no answer yet, or it ``is_first`` for its write."""
    possible = [
        each
        for each in answers
        if (is_alone and each.write in (None, write)) or (is_first and each.write == write)
        if is_first or each.outcome != "committed"
    ]
    if not possible:
        return None
    own = min(possible, key=lambda each: each.outcome != "accepted")
    answers.remove(own)
    if isinstance(write, Members):
        return ClientAnswer(own.outcome, None, write, own.index, own.term)
    return ClientAnswer(own.outcome, write, None, own.index, own.term)


def _may_be_for_client(answer: ClientAnswer, log: Log) -> bool:
    """A core may also announce its own no-op."""
    entry = log.entry_at(answer.index or 0)
    return entry is None or carries(entry, None)


def _appended(step: RaftStep, write: ClientWrite) -> Iterator[tuple[Index, Term]]:
    log = step.after.log
    first = step.before.log.last_index
    if log.snapshot_index > first:  # its entry may be compacted, and the next one look like it
        return
    for index, entry in enumerate(log.between(first, log.last_index), start=first + 1):
        if carries(entry, write):
            yield index, entry.term


def _misplaced(answer: ClientAnswer, appended: Index, log: Log) -> Entry | None:
    """The entry of an accepted write, if the log holds it, and not where the answer says."""
    index = answer.index or 0
    if answer.outcome != "accepted" or not carries(entry := log.entry_at(appended), answer.write):
        return None
    is_there = log.term_at(index) == answer.term and carries(log.entry_at(index), answer.write)
    return None if is_there else entry
