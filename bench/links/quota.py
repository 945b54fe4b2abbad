"""A CPU quota that processes share, in a cgroup of version 1 or 2."""
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from harness import Failure

PERIOD_MICROSECONDS = 100_000  # The kernel's default.


def cpu_seconds(pids: list[int]) -> float:
    # The clock of clock_getcpuclockid(3). The ticks in /proc are too coarse for an idle agent.
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)


@contextmanager
def cpu_quota(pids: list[int], cores: float) -> Iterator[None]:
    own, is_unified = _own_cgroup()
    # In version 2, only the root may have both processes and children with controllers.
    parent = own.parent if is_unified and (own.parent / "cgroup.procs").exists() else own
    try:
        group = Path(tempfile.mkdtemp(prefix="serf-links-", dir=parent))
    except OSError as error:
        raise Failure(f"the CPU quota needs a writable cgroup: {error}") from None
    try:
        (group / ("cpu.max" if is_unified else "cpu.cfs_quota_us")).write_text(str(round(cores * PERIOD_MICROSECONDS)))
        for pid in pids:
            (group / "cgroup.procs").write_text(str(pid))
        yield
    finally:
        for member in (group / "cgroup.procs").read_text().split():
            with suppress(ProcessLookupError):
                (own / "cgroup.procs").write_text(member)
        group.rmdir()


def _own_cgroup() -> tuple[Path, bool]:
    rows = (line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines())
    paths = {controller: path for _, controllers, path in rows for controller in controllers.split(",")}
    if "cpu" in paths:
        return Path("/sys/fs/cgroup/cpu" + paths["cpu"]), False
    return Path("/sys/fs/cgroup" + paths.get("", "")), True
