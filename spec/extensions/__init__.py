"""The specification of the extensions of Figure 2: a folder for each, with its rules, the evidence
that they need, and its milestones.

`spec.rules` lists the rules, `spec.observation.evidence` the evidence, and `spec.milestones` the
milestones. These import the folders, so the ``__init__.py`` files here import nothing.
"""
