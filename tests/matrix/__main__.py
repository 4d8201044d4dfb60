"""Checks cells of the matrix, and prints their results: ``python -m tests.matrix --help``."""

import argparse
import tempfile
from pathlib import Path
from random import Random

from tests.matrix.cells import BUGS, KINDS, STYLES, Cell
from tests.matrix.checks import result_of


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.matrix")
    parser.add_argument("--kinds", nargs="+", choices=KINDS, default=KINDS)
    parser.add_argument("--styles", nargs="+", choices=STYLES, default=STYLES)
    parser.add_argument("--bugs", nargs="+", choices=["", *BUGS], default=["", *BUGS])
    parser.add_argument("--seeds", nargs="+", type=int, default=range(5))
    parser.add_argument(
        "--sample", type=int, help="the number of faulty cells to draw for each kind"
    )
    chosen = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        for kind in chosen.kinds:
            cells = [Cell(kind, style, bug) for bug in chosen.bugs for style in chosen.styles]
            if chosen.sample:
                faulty = [it for it in cells if it.bug]
                cells = Random(kind).sample(faulty, chosen.sample)  # noqa: S311
            for cell in cells:
                results = (result_of(cell, seed, Path(folder)) for seed in chosen.seeds)
                name = f"{cell.kind:13}{cell.style:9}{cell.bug or 'correct':24}"
                print(name, *results, flush=True)


if __name__ == "__main__":
    main()
