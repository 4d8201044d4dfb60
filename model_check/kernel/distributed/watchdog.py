"""A program that cleans up after a private cluster when its standard input is closed.

That happens however the command ends. If it is killed, Ray's own agents would otherwise stay.
The arguments are the directory of the cluster, and the ids of its processes.
"""

import shutil
import sys
from contextlib import suppress

import psutil


def main(directory: str, *ids: str) -> None:
    """Wait, then kill the processes and remove the directory."""
    processes = []
    for each in ids:  # now, so that psutil notices if an id is used again
        with suppress(psutil.NoSuchProcess):
            processes.append(psutil.Process(int(each)))
    sys.stdin.read()
    for process in processes:
        with suppress(psutil.NoSuchProcess):
            process.kill()
    shutil.rmtree(directory, ignore_errors=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
