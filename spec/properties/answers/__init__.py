"""What clients are told about their writes: the property, and the history that it keeps.

`client_answers` is the property. `history` compares the answers with later commits, and `promises`
does so for one answer that names an index. `shared_map` stores them in little memory.
"""
