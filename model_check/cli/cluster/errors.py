"""The errors that keep a cluster from running, as errors of the command line.

Each ``raft-ref cluster`` command runs inside `complaining`. A bad setting, a refused request or a
missing optional dependency then becomes one line and exit code 2, instead of a traceback.
"""

from collections.abc import Iterator
from contextlib import contextmanager

import click

from raft_ref.support.installation import how_to_add
from raft_ref.support.systems import require


@contextmanager
def complaining(*, is_live: bool = True) -> Iterator[None]:
    """Report the errors that keep a cluster from running as a `click.ClickException`."""
    if is_live:
        require("cluster")
    try:
        from raft_ref.cluster.io.admin import AdminError
        from raft_ref.cluster.io.client import ClientError
        from raft_ref.cluster.io.server_process import ServiceError
        from raft_ref.cluster.io.settings import SettingsError
    except ModuleNotFoundError as error:
        raise click.ClickException(f"{error.name} is missing: {how_to_add('cluster')}") from None
    try:
        yield
    except (AdminError, ServiceError, SettingsError, ClientError, TimeoutError) as error:
        raise click.ClickException(str(error)) from None
