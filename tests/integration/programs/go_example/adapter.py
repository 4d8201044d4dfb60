"""The adapter for the Go example as an ordinary program."""

from line_protocol import LineProgram


class Example(LineProgram):
    election_timeout = 0.5
    disk_faults = ("write_errors", "sync_errors", "read_errors", "reordered_writes")

    def command(self):
        return ["./server", self.id, self.dir, *(f"{self.hosts[it]}:7000" for it in self.members)]
