"""Whether a cluster that is short of CPU time recovers from a partition."""
import time

from cluster import Cluster
from harness import holds_within, pause
from quota import cpu_quota, cpu_seconds
from report import Result

AGENTS = 60
HEADROOM = 1.5
SETTLE_SECONDS = 20
WINDOW_SECONDS = 15
CUT_SECONDS = 30
GOAL_SECONDS = 60
LIMIT_SECONDS = 120
STABLE_SECONDS = 15  # A cluster that is whole only for a moment has not recovered.


class Progress:
    """Prints what the agents did since the previous line."""

    def __init__(self, cluster: Cluster, pids: list[int]) -> None:
        self._cluster, self._pids = cluster, pids
        self._last = self._sample()
        self.cores = 0.0

    def print_if_due(self, phase: str) -> bool:
        if time.monotonic() - self._last[0] < WINDOW_SECONDS:
            return False
        views = [agent.alive_members() for agent in self._cluster.agents]
        before, self._last = self._last, self._sample()
        seconds, cpu, connections, packets, probes = (new - old for new, old in zip(self._last, before))
        self.cores = cpu / seconds
        print(f"overload: {phase}: {connections} TCP connections and {packets} UDP packets in {seconds:.0f} s, "
              f"{self.cores:.1%} of a core, {probes} failed probes; agents see {min(views)} to {max(views)} members",
              flush=True)
        return True

    def watch_window(self, phase: str) -> None:
        holds_within(2 * WINDOW_SECONDS, lambda: self.print_if_due(phase))

    def _sample(self) -> tuple[float, float, int, int, int]:
        network = self._cluster.network
        return (time.monotonic(), cpu_seconds(self._pids), network.tcp_connections(), network.udp_packets(),
                _failed_probes(self._cluster))


def overload(cluster: Cluster, percent: float | None) -> list[Result]:
    pids = [cluster.start().process.pid for _ in range(AGENTS)]
    cluster.wait_until_whole()
    pause(SETTLE_SECONDS)
    progress = Progress(cluster, pids)
    progress.watch_window("idle")
    cores = percent / 100 if percent else HEADROOM * progress.cores
    details = f"{AGENTS} agents share {cores:.1%} of a core, and need {progress.cores:.1%} when idle"
    print(f"overload: {details}", flush=True)
    with cpu_quota(pids, cores):
        cluster.network.cut_in_half()
        for _ in range(CUT_SECONDS // WINDOW_SECONDS):
            progress.watch_window("cut")
        cluster.network.heal()
        return [_recovery(cluster, progress, details)]


def _recovery(cluster: Cluster, progress: Progress, details: str) -> Result:
    """Starved agents are slow to declare a failure, so a full member list counts only once probes succeed again."""
    healed = time.monotonic()
    seconds = whole_since = calm_since = 0.0
    failed_probes = 0
    is_stable = False
    while not (is_stable and seconds >= GOAL_SECONDS) and seconds <= LIMIT_SECONDS:
        pause(0.25)
        seconds = time.monotonic() - healed
        progress.print_if_due(f"{seconds:.0f} s after the heal")
        if not cluster.is_whole():
            whole_since = seconds
        if (total := _failed_probes(cluster)) > failed_probes:
            failed_probes, calm_since = total, seconds
        is_stable = seconds - max(whole_since, calm_since) >= STABLE_SECONDS
    return Result("time until all see all", f"{whole_since:.0f} s" if is_stable else f"timeout after {LIMIT_SECONDS} s",
                  f"{GOAL_SECONDS} s", is_stable and whole_since <= GOAL_SECONDS,
                  f"{details}; members were missing until {whole_since:.0f} s, probes failed until {calm_since:.0f} s")


def _failed_probes(cluster: Cluster) -> int:
    return sum(agent.failed_probes for agent in cluster.agents)
