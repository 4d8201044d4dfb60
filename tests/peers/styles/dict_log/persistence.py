"""Persistent state on top of a key-value store (any mutable mapping)."""

from messages import LogEntry


class Ballot:
    """The current term and the vote cast in it. Every change is written through."""

    def __init__(self, store):
        self._store = store

    @property
    def term(self):
        return self._store.get("term", 0)

    @property
    def voted_for(self):
        return self._store.get("voted_for")

    def open_term(self, term):
        self._store.update(term=term, voted_for=None)

    def cast(self, candidate):
        self._store["voted_for"] = candidate

    def is_available_to(self, candidate):
        return self.voted_for in (None, candidate)


class Journal:
    """The replicated log: one record for each index, and a cache in memory."""

    def __init__(self, records):
        self._records = records
        self._cache = [LogEntry(*records[key]) for key in sorted(records)]

    def __len__(self):
        return len(self._cache)

    def __iter__(self):
        return iter(self._cache)

    def __getitem__(self, index):
        return self._cache[index - 1] if index > 0 else LogEntry(0, None)

    @staticmethod
    def _key(index):
        return index

    @property
    def last_term(self):
        return self[len(self)].term

    def since(self, index):
        return self._cache[index - 1 :]

    def append(self, entry):
        self._cache.append(entry)
        self._records[self._key(len(self))] = tuple(entry)

    def discard_from(self, index):
        while len(self) >= index:
            del self._records[self._key(len(self))]
            self._cache.pop()

    def start_of_term_at(self, index):
        term = self[index].term
        while index > 1 and self[index - 1].term == term:
            index -= 1
        return index
