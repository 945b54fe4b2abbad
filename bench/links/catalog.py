"""The measurements by name."""
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from cluster import Cluster
from distance import file, jobs
from overload import overload
from report import Result
from restarts import restart
from shaping import Link
from transfers import backlog, burst, catch_up

LINKS = [Link(128, 0), Link(128, 400), Link(2000, 0), Link(2000, 400), Link(10_000, 160), Link(50_000, 0),
         Link(50_000, 400)]
DISTANT = Link(0, 160)


@dataclass(frozen=True)
class Measurement:
    name: str
    measure: Callable[[Cluster], list[Result]]
    tools: tuple[str, ...] = ()
    runs_alone: bool = False  # Its result depends on the CPU time that it gets.


def measurements(quota_percent: float | None) -> list[Measurement]:
    transfers = {"burst": burst, "catch-up": catch_up, "backlog": backlog}
    return [
        # These wait longest, so they start first.
        Measurement("restart/early-joiner", partial(restart, events_before_join=0)),
        Measurement("restart/late-joiner", partial(restart, events_before_join=5)),
        *(Measurement(f"{name}/{link}", partial(measure, link=link), ("curl", *link.tools),
                      runs_alone=link.kilobits > 10_000)
          for name, measure in transfers.items() for link in LINKS),
        Measurement(f"jobs/{DISTANT}", partial(jobs, link=DISTANT), DISTANT.tools),
        Measurement(f"file/{DISTANT}", partial(file, link=DISTANT), ("curl", *DISTANT.tools), runs_alone=True),
        Measurement("overload", partial(overload, percent=quota_percent), ("nft",), runs_alone=True),
    ]
