"""Probes the outputs and the exit codes of `minikafka matrix`."""

from tests.release.probes.prober import Prober, as_json


def probe(prober: Prober) -> None:
    """Run one cell of the matrix."""
    cell = "matrix --row acks=1,min.insync.replicas=2 --fault leader-killed"
    prober.command(f"{cell} --seeds 1 --json", as_json("$.cells[].outcomes"))
    prober.command(f"{cell} --seed 0 --json", as_json("$.counts", "$.examples"))
    prober.command("matrix --fault nothing")
