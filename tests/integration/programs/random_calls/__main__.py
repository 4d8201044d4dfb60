"""Makes random calls in several processes, and prints each result: random_calls KIND SEED DIR.

The output must be the same on Linux and under the supervisor. The processes take turns, and no call
blocks, so that the seed alone decides it.
"""

import errno
import fcntl
import importlib
import os
import random
import signal
import sys
import time

STEPS, MOST_CHILDREN = 300, 3
FIRST_PRIVATE = 500
"""The first descriptor of the pipes between the processes, which no random call may hit."""


def private_pipe():
    ends = os.pipe()
    moved = [fcntl.fcntl(it, fcntl.F_DUPFD, FIRST_PRIVATE) for it in ends]
    for end in ends:
        os.close(end)
    return moved


class Child:
    """A copy of the first process, which makes the call of each step that it is sent."""

    def __init__(self, make_call):
        steps, self._steps = private_pipe()
        self._results, results = private_pipe()
        self._pid = os.fork()
        if self._pid == 0:
            os.close(self._steps)  # so that it ends if its parent fails
            try:
                while (step := int(os.read(steps, 99))) >= 0:
                    os.write(results, make_call(step).encode())
            finally:
                os._exit(0)
        os.close(steps)
        os.close(results)

    def make_call(self, step):
        os.write(self._steps, b"%d" % step)
        return os.read(self._results, 4096).decode()

    def end(self, *, is_killed):
        if is_killed:
            os.kill(self._pid, signal.SIGKILL)
        else:
            os.write(self._steps, b"-1")
        return os.waitpid(self._pid, 0)[1]


def main(kind, seed, directory):
    os.chdir(directory)
    os.umask(0o022)
    turns, draw = random.Random(seed), random.Random(seed)  # noqa: S311
    module, children = importlib.import_module(kind), []
    calls = module.calls(draw)

    def make_call(step):
        draw.seed(f"{seed} {step}")
        name = draw.choice([*calls])
        try:
            result = calls[name]()
        except OSError as error:
            result = errno.errorcode[error.errno]
        return f"{name} {result}"

    for step in range(STEPS):
        chance, number = turns.random(), turns.randrange(-len(children) - 1, len(children))
        if chance < 0.02 and len(children) < MOST_CHILDREN:
            children.append(Child(make_call))
            result = "fork"
        elif number < 0:
            result = make_call(step)
        elif chance < 0.08:
            result = f"end {children.pop(number).end(is_killed=chance < 0.05)}"
        else:
            result = f"child {number}: {children[number].make_call(step)}"
        print(step, result, flush=True)
        time.sleep(module.PAUSE)
    for child in children:
        child.end(is_killed=False)
    print("done", flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
