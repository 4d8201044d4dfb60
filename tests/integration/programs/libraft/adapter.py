"""The adapter for a key-value store on Canonical's libraft."""

from line_protocol import LineProgram


class Libraft(LineProgram):
    election_timeout = 0.5

    def command(self):
        addresses = (f"{self.hosts[it]}:7000" for it in self.members)
        return ["./server", self.id, self.dir, self.snapshot_threshold(), *addresses]
