"""The errors of everything that loads, builds or measures a target."""

from __future__ import annotations


class TargetError(Exception):
    """A target cannot be loaded, built or run. The message says why, and what to do."""


class WriteDenied(TargetError):
    """A build has failed, since it was not allowed to write outside its copy."""
