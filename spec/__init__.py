"""The specification of Raft: rules for a server, properties of a cluster, and a proof that the
rules imply the properties."""

import os as _os
import sys as _sys

# Python prefers this package to a project's folder of the same name that has no __init__.py.
__path__.extend(
    folder
    for folder in (_os.path.abspath(_os.path.join(entry, __name__)) for entry in _sys.path)
    if _os.path.isdir(folder) and not _os.path.exists(_os.path.join(folder, "__init__.py"))
)
