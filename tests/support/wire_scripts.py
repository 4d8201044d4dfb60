"""Wires written call by call."""

from itertools import count

from tests.support.wires import judged


class Script:
    """Servers count from 0. An entry is its term, or its term and its command or fields."""

    def __init__(self, servers=3, **cluster):
        self.records, self.life, self.targets, self.numbers = [], {}, {}, count(1)
        if cluster:
            self.add("cluster", **cluster)
        for server in range(servers):
            self.restart(server)

    def add(self, event, **fields):
        self.records.append({"t": 10 * len(self.records), "e": event, **fields})

    def restart(self, server, **fields):
        self.add("down", server=server)
        self.life[server] = next(self.numbers)
        self.add("up", server=server, life=self.life[server], **fields)

    def send(self, source, target, method, **value):
        number = next(self.numbers)
        self.targets[number] = target
        self.add("send", id=number, life=self.life[source], to=target, method=method, v=value)
        return number

    def deliver(self, request):
        call = next(self.numbers)
        self.add("deliver", id=request, call=call, life=self.life[self.targets[request]])
        return call

    def reply(self, call, *, returns=True, **value):
        self.add("handled", call=call, v=value)
        if returns:
            self.add("return", call=call)

    def stand(self, source, target, term, last=(0, 0), method="RequestVote"):
        fields = {"Term": term, "LastLogIndex": last[0], "LastLogTerm": last[1]}
        return self.send(source, target, method, **fields)

    def pre_vote(self, source, target, term, last=(0, 0), *, granted=True):
        self.reply(self.deliver(self.stand(source, target, term, last, "PreVote")), Granted=granted)

    def tell(self, source, target, method, term, index=0, log_term=0, **more):
        """A one-way message, which arrives."""
        fields = {"From": f"id{source}", "Term": term, "Index": index, "LogTerm": log_term}
        self.deliver(self.send(source, target, method, **fields, **more))

    def vote(self, source, target, term, last=(0, 0), *, granted=True, returns=True):
        call = self.deliver(self.stand(source, target, term, last))
        self.reply(call, returns=returns, Term=term, VoteGranted=granted)

    def offer(self, source, target, term, prev=(0, 0), entries=(), commit=0, **more):
        return self.send(
            source,
            target,
            "AppendEntries",
            Term=term,
            PrevLogIndex=prev[0],
            PrevLogTerm=prev[1],
            Entries=list(map(_entry, entries)),
            LeaderCommit=commit,
            **more,
        )

    def append(
        self,
        source,
        target,
        term,
        prev=(0, 0),
        entries=(),
        commit=0,
        *,
        success=True,
        returns=True,
        **more,
    ):
        call = self.deliver(self.offer(source, target, term, prev, entries, commit))
        self.reply(call, returns=returns, Term=term, Success=success, **more)

    def snapshot(self, source, target, term, last, reply=None, **more):
        fields = {"Term": term, "LastIncludedIndex": last[0], "LastIncludedTerm": last[1]}
        call = self.deliver(self.send(source, target, "InstallSnapshot", **fields, **more))
        self.reply(call, **{"Term": term} | (reply or {}))

    def apply(self, server, index, command="x"):
        self.add("apply", life=self.life[server], v={"Command": command, "CommandIndex": index})

    def verdict(self, corrections=None):
        return judged(self.records, corrections)


def _entry(entry):
    term, rest = entry if isinstance(entry, tuple) else (entry, "x")
    return {"Term": term} | (rest if isinstance(rest, dict) else {"Command": rest})


def outcome(script):
    """The broken rules, or else the verdict."""
    found = script.verdict()
    return " ".join(finding.rule for finding in found.findings) or found.verdict


def led():
    """Server 0 leads term 1, and server 1 has acknowledged its two entries."""
    script = Script()
    script.vote(0, 1, 1)
    script.append(0, 1, 1, (0, 0), [1, 1])
    return script


def succeeded():
    """As `led`. The entries are then committed, and server 1 leads term 2."""
    script = led()
    script.append(0, 1, 1, (2, 1), commit=2)
    script.vote(1, 2, 2, (2, 1))
    script.append(1, 0, 2, (2, 1))
    return script
