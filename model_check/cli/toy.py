"""``raft-ref toy``: the toy Raft that comes with the package, behind its adapter."""

import inspect

import click

from raft_ref.examples import toy


@click.command("toy")
@click.option("--source", is_flag=True, help="Print the program, to read it or to start from it.")
def toy_command(source: bool) -> int:
    """Run a toy Raft behind its adapter, to try the commands that take one.

    For example: raft-ref conform --option bug=votes-twice -- raft-ref toy
    """
    if source:
        click.echo(inspect.getsource(toy), nl=False)
    else:
        toy.main()
    return 0
