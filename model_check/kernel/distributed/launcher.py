"""A program that starts a private cluster, or finds out whether a given one can be reached.

Either may take long, and an interrupt inside ``ray.init`` can crash the process. So it is done
here, in a process that can be killed. The argument is the options of ``ray.init``, as JSON.

The program writes one line of JSON: the ``address`` of the cluster, or an ``error``. A private
cluster lasts until standard input is closed.
"""

import atexit
import json
import os
import shutil
import sys


def main(argument: str) -> None:
    """Connect, answer, and wait."""
    options = json.loads(argument)
    if "_temp_dir" in options:  # if the command is killed before its watchdog has started
        atexit.register(shutil.rmtree, options["_temp_dir"], ignore_errors=True)
    answer = os.fdopen(os.dup(1), "w")  # not inherited by the processes of Ray
    os.dup2(2, 1)
    with answer:
        try:
            import ray

            context = ray.init(**options)
        except Exception as error:  # Ray raises this very class, too
            print(json.dumps({"error": str(error)}), file=answer)
            return
        print(json.dumps({"address": context.address_info["gcs_address"]}), file=answer)
    sys.stdin.read()


if __name__ == "__main__":
    main(*sys.argv[1:])
