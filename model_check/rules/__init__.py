"""Questions about the rules of `spec.rules`: ``raft-ref rules``.

- `necessity`: whether the rules suffice, and whether each is needed;
- `runs`: the stored run that shows the need for a rule;
- `membership`: which variant of membership changes needs which rule;
- `deviations`: whether the weaker rules of a profile are safe;
- `answer` and `report`: the results in words, and as JSON; `general_steps` tells their runs;
- `tables`: the lists of the rules and of the profiles.
"""
