"""The errors in loading, building or measuring a *target*, the Raft that a user wants checked.

None of them is a verdict on that Raft. The command line shows the message, and chooses its exit
code by the class.
"""


class TargetError(Exception):
    """A target cannot be loaded, built or run. The message says why, and what to do."""


class UnknownBase(TargetError):
    """The value of ``--against`` names no base, or one that cannot be read."""


class AdapterError(TargetError):
    """Code of the user's has failed while it ran, which has an exit code of its own."""


class WriteDenied(AdapterError):
    """A build has failed, since it was not allowed to write outside its copy."""
