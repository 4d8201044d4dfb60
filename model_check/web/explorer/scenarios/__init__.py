"""The explorer's prepared runs. Each starts with empty servers, and the core takes all its steps.

To add one, write a function with the decorator `scenario`: the explorer and the site then list it.
"""

from model_check.web.explorer.scenarios import basic, extensions, membership
from model_check.web.explorer.scenarios.scenario import Scenario

SCENARIOS = {
    each.id: each
    for module in (basic, extensions, membership)
    for each in vars(module).values()
    if isinstance(each, Scenario)
}
