"""The explorer's prepared runs. Each starts with empty servers, and the core takes all its steps.

`basic` has those of Figure 2, `extensions` those of the extensions, and `membership` those in which
the members change.

To add one, decorate a function with `scenario`. It takes its steps on a `Story`, whose arguments
name servers by digits: ``"23"`` is S2 and S3, and ``"22"`` is S2 twice.
"""

from model_check.explorer.scenarios import basic, extensions, membership
from model_check.explorer.scenarios.scenario import Scenario

SCENARIOS = {
    each.id: each
    for module in (basic, extensions, membership)
    for each in vars(module).values()
    if isinstance(each, Scenario)
}
