"""Logs that share their common prefixes, for monitors of long histories.

In a history of a hundred thousand steps, servers hold logs of tens of thousands of entries, and
nearly always the same ones. A `Chain` is a log made of its last entry and the log before that
entry. A `SharedLog` gives it the interface of `raft_ref.Log`, which rules and properties use.

Only the chains that were used last stay in memory. The others are records in a `RecordStore`, which
may be a file, and are loaded when a longer chain refers to them.
"""

from bisect import bisect_right
from collections import deque
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from functools import cached_property
from itertools import count
from typing import NamedTuple, Protocol
from weakref import WeakValueDictionary

from raft_ref.messages import AppendEntries
from raft_ref.types import Entry, Index, Log, Members, Term
from spec.observation.sequences import common_length

LINKS_IN_MEMORY = 8192
"""How many references from a chain to one of its prefixes are kept."""

type ChainKey = tuple[int, Entry] | tuple[Index, Term, Members | None]


class RecordStore[K, V](Protocol):
    """The part of a dictionary that `Chains` needs."""

    def get(self, key: K, /) -> V | None:
        """The value of ``key``; None if it has none."""

    def __setitem__(self, key: K, value: V, /) -> None: ...


class ChainRecord(NamedTuple):
    """A `Chain` as it is stored: with the numbers of its prefixes, if it has any."""

    last_index: Index
    last_term: Term
    entry: Entry | None = None
    parent: int | None = None
    shortcut: int | None = None
    beginning: int | None = None
    configuration_index: Index = 0
    members: Members | None = None


class Chain:
    """A log. Within one `Chains`, logs with the same contents are the same object."""

    def __init__(self, chains: Chains, number: int, record: ChainRecord) -> None:
        self._chains = chains
        self._number = number
        self._record = record
        self.last_index, self.last_term = record.last_index, record.last_term
        self.entry = record.entry
        """The last entry; None at the beginning of the log, which may be a snapshot."""
        self.configuration_index = record.configuration_index
        self.members = record.members
        """The last configuration entry; without one, 0 and the members of the beginning."""
        self._beginning = None if record.beginning is None else chains._load(record.beginning)

    @cached_property
    def parent(self) -> Chain | None:
        """The log before the last entry."""
        return self._chains._link(self, "parent", self._record.parent)

    @cached_property
    def _shortcut(self) -> Chain | None:
        """A much shorter prefix. As in random-access stacks (E. W. Myers, 1983), any prefix is
        reached in a number of steps that is logarithmic in the length."""
        return self._chains._link(self, "_shortcut", self._record.shortcut)

    @property
    def beginning(self) -> Chain:
        """The prefix without entries."""
        return self if self._beginning is None else self._beginning

    @property
    def follows_snapshot(self) -> bool:
        """Whether the entry before the last one is covered by a snapshot."""
        return self.parent is not None and self.parent.entry is None and self.last_index > 1

    def _followed_by(self, entry: Entry) -> ChainRecord:
        index = self.last_index + 1
        prefixes = self._number, self._next_shortcut()._number, self.beginning._number
        configured = index if entry.members else self.configuration_index
        members = entry.members or self.members
        return ChainRecord(index, entry.term, entry, *prefixes, configured, members)

    def _next_shortcut(self) -> Chain:
        once = self._shortcut
        twice = None if once is None else once._shortcut
        if once is None or twice is None:
            return self
        # Two shortcuts of equal length are joined into one. Otherwise the new one is a single step.
        is_even = self.last_index - once.last_index == once.last_index - twice.last_index
        return twice if is_even else self

    def until(self, index: Index) -> Chain:
        """The prefix that ends at ``index``, or the beginning of the log if that is later."""
        chain = self
        while chain.last_index > index and chain.parent is not None:
            shortcut = chain._shortcut
            is_far = shortcut is not None and shortcut.last_index >= index
            chain = shortcut if is_far and shortcut is not None else chain.parent
        return chain

    def back_to(self, index: Index) -> Iterator[tuple[Chain, Entry]]:
        """The entries after ``index``, from the last one backwards, each with the prefix that it
        ends."""
        chain: Chain | None = self
        while chain is not None and chain.entry is not None and chain.last_index > index:
            yield chain, chain.entry
            chain = chain.parent

    def entry_at(self, index: Index) -> Entry | None:
        """The entry at ``index``; None if the log does not reach it, or a snapshot covers it."""
        chain = self.until(index)
        return chain.entry if chain.last_index == index else None

    def term_at(self, index: Index) -> Term | None:
        """The term of the entry at ``index``, or of the beginning; None if it is not known."""
        chain = self.until(index)
        return chain.last_term if chain.last_index == index else None

    def between(self, after: Index, until: Index) -> tuple[Entry, ...]:
        """The entries with ``after < index <= until`` that the log holds."""
        found = [entry for _, entry in self.until(until).back_to(after)]
        return tuple(reversed(found))

    def meeting(self, other: Chain) -> Index:
        """The last index up to which this log and another of the same `Chains` are equal.

        If they begin differently, the later of the two beginnings.
        """
        if self.beginning is not other.beginning:
            return max(self.beginning.last_index, other.beginning.last_index)
        last = min(self.last_index, other.last_index)
        one, two = self.until(last), other.until(last)
        while one is not two:
            assert one.parent is not None
            assert two.parent is not None
            # Prefixes of equal length have shortcuts of equal length. Take them only if they still
            # differ, so that the last common prefix is not passed.
            if one._shortcut is two._shortcut:
                one, two = one.parent, two.parent
            else:
                assert one._shortcut is not None
                assert two._shortcut is not None
                one, two = one._shortcut, two._shortcut
        return one.last_index


@dataclass(slots=True)
class Chains:
    """All logs of a history."""

    records: RecordStore[int, ChainRecord] = field(default_factory=dict)
    """Every log, by its number."""
    numbers: RecordStore[ChainKey, int] = field(default_factory=dict)
    """The number of a log, by that of its parent and its last entry; of a beginning, by its index,
    term and members."""
    _unused: Iterator[int] = field(default_factory=count)
    _loaded: WeakValueDictionary[int, Chain] = field(default_factory=WeakValueDictionary)
    _links: deque[tuple[Chain, str]] = field(default_factory=deque)

    def beginning(self, index: Index = 0, term: Term = 0, members: Members | None = None) -> Chain:
        """A log that starts with a snapshot up to ``index``; by default, the empty log."""
        key = index, term, members
        return self._known(key) or self._add(key, ChainRecord(index, term, members=members))

    def extended(self, chain: Chain, *entries: Entry) -> Chain:
        """``chain``, which is one of these logs, with ``entries`` appended."""
        for entry in entries:
            key = chain._number, entry
            chain = self._known(key) or self._add(key, chain._followed_by(entry))
        return chain

    def _known(self, key: ChainKey) -> Chain | None:
        number = self.numbers.get(key)
        return None if number is None else self._load(number)

    def _add(self, key: ChainKey, record: ChainRecord) -> Chain:
        number = self.numbers[key] = next(self._unused)
        self.records[number] = record
        return self._load(number)

    def _load(self, number: int) -> Chain:
        chain = self._loaded.get(number)
        if chain is None:
            record = self.records.get(number)
            assert record is not None
            chain = self._loaded[number] = Chain(self, number, record)
        return chain

    def _link(self, chain: Chain, name: str, prefix: int | None) -> Chain | None:
        """The value of the cached property ``name``. The oldest such value is dropped, since
        otherwise each log would keep all its prefixes in memory."""
        self._links.append((chain, name))
        if len(self._links) > LINKS_IN_MEMORY:
            delattr(*self._links.popleft())
        return None if prefix is None else self._load(prefix)


class SharedLog(Log):
    """A `Chain` with the interface of a `Log`, which it can replace everywhere.

    Two logs of the same `Chains` are compared in constant time. Appending or truncating returns a
    plain `Log`. Compaction only hides the entries up to ``base``, so prefixes stay shared.
    """

    __slots__ = ("chain",)

    def __init__(self, chain: Chain, base: Index = 0) -> None:
        beginning = chain.until(base) if base else chain.beginning
        object.__setattr__(self, "chain", chain)
        object.__setattr__(self, "snapshot_index", beginning.last_index)
        object.__setattr__(self, "snapshot_term", beginning.last_term)
        object.__setattr__(self, "snapshot_members", beginning.members)

    chain: Chain

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Log):
            return False
        if (self.base, self.last_index) != (other.base, other.last_index):
            return False
        if self.snapshot_members != other.snapshot_members:
            return False
        if isinstance(other, SharedLog) and self.chain is other.chain:
            return True
        return next(differences(self, other), None) is None

    __hash__ = Log.__hash__

    @property
    def plain(self) -> Log:
        """A plain `Log` with the same contents."""
        return Log(self.entries, *self.base, self.snapshot_members)

    @property
    def entries(self) -> tuple[Entry, ...]:
        """The entries, collected anew at each call."""
        return self.chain.between(self.snapshot_index, self.last_index)

    @property
    def last_index(self) -> Index:
        """Index of the last entry."""
        return self.chain.last_index

    @property
    def last_term(self) -> Term:
        """Term of the last entry."""
        return self.chain.last_term

    def entry_at(self, index: Index) -> Entry | None:
        """The entry at ``index``."""
        return self.chain.entry_at(index) if index > self.snapshot_index else None

    def between(self, after: Index, until: Index) -> tuple[Entry, ...]:
        """The entries with ``after < index <= until``."""
        return self.chain.between(max(after, self.snapshot_index), until)

    def last_index_of(self, term: Term) -> Index:
        """Index of the last entry of ``term`` or an earlier term, without collecting entries."""
        held = range(self.snapshot_index + 1, self.last_index + 1)
        earlier = bisect_right(held, term, key=lambda index: self.chain.until(index).last_term)
        return self.snapshot_index + earlier

    def configuration_index(self, until: Index) -> Index:
        """Index of the last configuration entry up to ``until``, without a search."""
        return max(self.chain.until(until).configuration_index, self.snapshot_index)

    def members_at(self, index: Index) -> Members | None:
        """The members as of ``index``, without a search."""
        return self.chain.until(max(index, self.snapshot_index)).members

    def compacted(self, index: Index) -> Log:
        """This log with the entry at ``index`` as its base."""
        if self.term_at(index) is None:
            raise ValueError(f"the log has no entry {index}")
        return SharedLog(self.chain, index)

    def append(self, *entries: Entry) -> Log:
        """This log with ``entries`` appended."""
        return self.plain.append(*entries)

    def truncate_from(self, index: Index) -> Log:
        """This log without the entry at ``index`` and those after it."""
        return self.plain.truncate_from(index)


def first_possible_difference(one: Log, other: Log) -> Index:
    """An index before which two logs are equal, as far as both hold entries."""
    base = max(one.snapshot_index, other.snapshot_index)
    if not isinstance(one, SharedLog) and not isinstance(other, SharedLog):
        own = one.entries[base - one.snapshot_index :]
        return base + 1 + common_length(own, other.entries[base - other.snapshot_index :])
    if isinstance(one, SharedLog) and isinstance(other, SharedLog):
        return max(base, one.chain.meeting(other.chain)) + 1
    return base + 1


def unshared_entries(log: Log, request: AppendEntries) -> Iterable[tuple[Index, Entry]]:
    """The entries of ``request`` after the log's base, from the first that the log lacks."""
    if not request.entries:
        return ()
    first = max(request.prev_log_index, log.snapshot_index)
    sent = request.entries[first - request.prev_log_index :]
    shared = common_length(log.between(first, first + len(sent)), sent)
    return enumerate(sent[shared:], start=first + shared + 1)


def differences(before: Log, after: Log, until: Index | None = None) -> Iterator[Index]:
    """The indexes, up to ``until``, at which ``after`` does not hold what ``before`` held."""
    if before is after:
        return
    first = first_possible_difference(before, after)
    if until is not None and first > until:
        return
    last = max(before.last_index, after.last_index)  # a wrong commit index may be far beyond
    for index in range(first, (last if until is None else min(last, until)) + 1):
        if before.entry_at(index) != after.entry_at(index):
            yield index
