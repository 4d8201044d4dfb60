"""Checks cells of the matrix, and prints their results: ``python -m tests.matrix --help``."""

import argparse
import tempfile
from pathlib import Path

from tests.matrix.cells import BUGS, CELLS, KINDS, STYLES
from tests.matrix.checks import result_of


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.matrix")
    parser.add_argument("--kinds", nargs="+", choices=KINDS, default=KINDS)
    parser.add_argument("--styles", nargs="+", choices=STYLES, default=STYLES)
    parser.add_argument("--bugs", nargs="+", choices=["", *BUGS], default=["", *BUGS])
    parser.add_argument("--seeds", nargs="+", type=int, default=range(5))
    chosen = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        for cell in CELLS:
            if (
                cell.kind in chosen.kinds
                and cell.style in chosen.styles
                and cell.bug in chosen.bugs
            ):
                results = (result_of(cell, seed, Path(folder)) for seed in chosen.seeds)
                print(
                    f"{cell.kind:13}{cell.style:9}{cell.bug or 'correct':24}", *results, flush=True
                )


if __name__ == "__main__":
    main()
