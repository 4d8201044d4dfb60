"""Small functions that `differential` runs both on stand-ins and in plain Python.

Each public function of a module here is one test case. The names of its parameters choose its
inputs, from those in `inputs`. The engine must follow the functions of `FOLLOWED`, and refuse those
of `refused`.
"""

import sys

FOLLOWED = ("scalars", "lists", "loops", "objects", "texts", "subsets")
if sys.version_info >= (3, 15):
    FOLLOWED += ("newest",)
