"""The measurements by name."""
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from cluster import Cluster
from overload import overload
from report import Result


@dataclass(frozen=True)
class Measurement:
    name: str
    measure: Callable[[Cluster], list[Result]]
    tools: tuple[str, ...] = ()
    runs_alone: bool = False  # Its result depends on the CPU time that it gets.


def measurements(quota_percent: float | None) -> list[Measurement]:
    return [
        Measurement("overload", partial(overload, percent=quota_percent), ("nft",), runs_alone=True),
    ]
