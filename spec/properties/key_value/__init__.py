"""Three properties in the form that needs only what the clients of a key-value store see.

They hold whatever the mechanism: a read may go through the log, a read index, a lease or another
server. `writes` has the committed commands, `history` judges the observations against them, and
`properties` gives the results the names of the properties that they stand for.
"""
