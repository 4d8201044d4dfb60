"""The commands of ``raft-ref``, one module each: their options, and what they run and show.

`main` lists the commands, and `exit_codes` has the code of each verdict. The text of a result is
not here, but with its subject or in `model_check.present`.
"""
