from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Entry:
    term: int
    command: str


class Log:
    """A list of entries with indexes from 1."""

    def __init__(self):
        self._entries: list[Entry] = []

    def __len__(self):
        return len(self._entries)

    def __iter__(self):
        return iter(self._entries)

    def __getitem__(self, index: int) -> Entry:
        if not 1 <= index <= len(self):
            raise IndexError(f"no entry {index}")
        return self._entries[index - 1]

    def term_at(self, index: int) -> int:
        return 0 if index == 0 else self[index].term

    @property
    def last_term(self) -> int:
        return self.term_at(len(self))

    def append(self, entry: Entry):
        self._entries.append(entry)

    def since(self, index: int, limit: int) -> tuple[Entry, ...]:
        return tuple(self._entries[index - 1 : index - 1 + limit])

    def splice(self, prev_index: int, entries):
        for offset, entry in enumerate(entries):
            index = prev_index + offset + 1
            if index > len(self) or self.term_at(index) != entry.term:
                del self._entries[index - 1 :]
                self._entries.extend(entries[offset:])
                return

    def first_index_of_term(self, index: int) -> int:
        term = self.term_at(index)
        while index > 1 and self.term_at(index - 1) == term:
            index -= 1
        return index

    def last_index_with_term(self, term: int) -> int | None:
        for index in reversed(range(1, len(self) + 1)):
            if self[index].term == term:
                return index
        return None
