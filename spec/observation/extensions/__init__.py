"""What an observer must remember of a server's earlier steps for each extension of Figure 2.

`spec.observation.evidence` joins these records to that of Figure 2. The rules that read them are in
`spec.extensions`.
"""
