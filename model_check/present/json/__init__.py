"""The reports that commands write with ``--json``, in a module for each command.

Each module declares its reports as msgspec structs, and builds them from the command's result. The
docstrings of the structs become the descriptions in the published JSON schemas. `report` has the
shared parts.
"""
