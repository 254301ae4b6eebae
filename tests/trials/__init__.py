"""`python -m tests.trials`: workloads, aimed faults and planted bugs that test minikafka itself.

A trial is a simulation that is drawn from a seed. A profile sets the ranges from which the seed
chooses the cluster, the clients and the faults. The trial runs the clients under these faults,
repairs everything, and waits for the cluster to converge. It fails if a broker breaks one of
the simulator's invariants, if the cluster does not recover in time, or if the history of the
clients shows an anomaly, such as a lost or reordered record.

Random faults rarely hit the moments at which a protocol is fragile. The faults in `faults/`
therefore aim at a particular state, for example at the leader of a partition or at the link
that carries its next metadata.

A passing trial means little unless the checks are able to fail. `mutations/` contains planted
bugs, each of which replaces a decision of the broker and names the checks that should detect
it. A bug is patched in for the duration of one run, so the broker has no switch for it.
`python tools/score_mutations.py --list` prints the bugs, and how many seeds it takes to find them.

This package does not test applications, which is the job of `minikafka/check/`. Most invariants
are in `minikafka/sim/rules/`, because users' simulations check them too. `rules/` has the others.

Start with `Trial.run` in `trial.py`, and then read `profiles.py`. `mutations/mutation.py`
defines a planted bug, and `mutations/leader.py` has short examples.
"""
