"""Small functions that `differential` runs both on stand-ins and in plain Python.

Each public function of a module here is one test case. The names of its parameters choose its
inputs, from those in `inputs`. The engine must follow the functions of `FOLLOWED`, and refuse those
of `REFUSED`.

The functions of `DRAWN` test the models of Python's library. They may also have the parameters of
`drawn.KNOWN`, and be marked with `drawn.for_each`. They may be refused for some values, but not for
all. `properties` runs them, and those of `FOLLOWED`, on the values that Hypothesis draws. A test
fails for each model that none of them uses.
"""

import sys

FOLLOWED = ("scalars", "lists", "loops", "objects", "texts", "subsets", "orders", "guarded")
FOLLOWED += ("evaluation_order", "protocols", "mixed_classes", "merged")
REFUSED = ("refused", "hidden_state", "refused_values", "refused_imitations", "refused_syntax")
REFUSED += ("refused_texts", "refused_aliases")
DRAWN = ("of_sequences", "of_mappings", "of_iterators", "of_functions", "of_objects")
DRAWN += ("of_environment",)
DRAWN += ("unknowns", "unknown_containers", "codecs", "wide")
FOLLOWED += ("containers",)
REFUSED += ("refused_containers",)
if sys.version_info >= (3, 15):
    FOLLOWED += ("newest",)
