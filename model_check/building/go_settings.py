"""Reads the user's settings of Go, such as ``GOPROXY``, without running the go command.

raft-ref needs them where there may be no Go to ask: to download Go itself through the user's proxy,
and to let a sandboxed build write to Go's caches. As in Go, an environment variable takes
precedence over the file that ``go env -w`` writes.
"""

import os
import re
from contextlib import suppress
from pathlib import Path


def go_settings() -> dict[str, str]:
    """Return the environment variables, over the settings that ``go env -w`` has stored."""
    return _stored_settings() | {name: value for name, value in os.environ.items() if value}


def _stored_settings() -> dict[str, str]:
    folder = os.environ.get("XDG_CONFIG_HOME") or os.path.expanduser("~/.config")
    if (path := os.environ.get("GOENV") or f"{folder}/go/env") != "off":
        with suppress(OSError):
            return dict(
                re.findall(r"(?m)^(GO\w+)=([^\r\n]+)", os.fsdecode(Path(path).read_bytes()))
            )
    return {}
