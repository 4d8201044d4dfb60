"""The durable state of a server: its term, vote, log and commit index, in append-only files."""

import json
import os


class File:
    """A file to which lines are appended."""

    def __init__(self, path):
        self.file = open(path, "a+", encoding="utf-8")  # noqa: SIM115 - open for the server's life
        directory = os.open(os.path.dirname(path), os.O_RDONLY)
        os.fsync(directory)
        os.close(directory)

    def lines(self):
        self.file.seek(0)
        return self.file.readlines()

    def append(self, line):
        self.file.write(line)
        self.file.flush()

    def sync(self):
        os.fsync(self.file.fileno())


class Journal:
    """``open_file`` returns a `File` by its name. The last record of each file wins."""

    def __init__(self, open_file):
        self.votes = open_file("votes")
        self.entries = open_file("entries")

    def load(self):
        """Return the term, the vote, the log and the commit index."""
        # After a kill, a line may be only in the page cache, and replies will soon rely on it.
        self.votes.sync()
        self.entries.sync()
        term, vote, log, commit = 0, None, [], 0
        for line in self.votes.lines():
            term, vote = json.loads(line)
        for record in map(json.loads, self.entries.lines()):
            if "commit" in record:
                commit = record["commit"]
            else:
                log[record["after"] :] = record["entries"]
        return term, vote, log, commit

    def save_vote(self, term, vote, sync):
        self._save(self.votes, [term, vote], sync)

    def save_entries(self, after, entries, sync):
        """Replace all entries after the index ``after``."""
        self._save(self.entries, {"after": after, "entries": entries}, sync)

    def save_commit(self, commit):
        """It needs no sync, since a server learns it again."""
        self._save(self.entries, {"commit": commit}, sync=False)

    def _save(self, file, record, sync):
        file.append(json.dumps(record) + "\n")
        if sync:
            file.sync()
