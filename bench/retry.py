"""retry.py PROGRAM [COUNT]: the cost of retrying failed events on three nodes, beside that of their first run.

A persistent handler fails COUNT events, by default 100,000, on each node. It is then mended, and one command retries them.
Exits with 1 if the agents need over 1.5 times the CPU time of the first run for that, or over 20 MiB more memory.
"""
import json
import os
import re
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

from harness import PlainAgent, kill, wait_for

PROGRAM = Path(sys.argv[1]).resolve()
COUNT = int(sys.argv[2]) if len(sys.argv) > 2 else 100_000
NODES = {"a": "127.0.80.1", "b": "127.0.80.2", "c": "127.0.80.3"}
LIMIT_SECONDS = 600
TIME_RATIO_MAX = 1.5
MEBIBYTES_MORE_MAX = 20
HANDLER = "import sys\nfor line in sys.stdin:\n    print(sys.argv[1], flush=True)\n"


def configure(answer: str) -> None:
    Path("handler.json").write_text(json.dumps({"event_workers": [f"user:item={sys.executable} answer.py {answer}"]}))


def cpu_seconds(agent: PlainAgent) -> float:
    fields = Path(f"/proc/{agent.process.pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def peak_mebibytes(agent: PlainAgent) -> float:
    status = Path(f"/proc/{agent.process.pid}/status").read_text()
    return int(re.findall(r"VmHWM:\s*(\d+)", status)[0]) / 1024


def failed_count(agent: PlainAgent) -> int:
    state = json.loads(agent.run("top", "-format=json"))
    return sum(one["count"] for one in state.get("failed_events", []))


def measure(title: str, agents: list[PlainAgent], work: Callable[[], object]) -> tuple[float, float]:
    """Returns the CPU seconds of all agents, and the highest peak of one since its start."""
    begun_at, before = time.monotonic(), sum(map(cpu_seconds, agents))
    work()
    cpu, peak = sum(map(cpu_seconds, agents)) - before, max(map(peak_mebibytes, agents))
    print(f"{title}: {time.monotonic() - begun_at:.1f} s, {cpu:.1f} s of CPU time, peak {peak:.1f} MiB")
    return cpu, peak


def compare(agents: list[PlainAgent]) -> bool:
    sender = agents[0]

    def fail_all() -> None:
        sender.run("event", "-stdin", "item", stdin="".join(f"{number}\n" for number in range(COUNT)),
                   seconds=LIMIT_SECONDS)
        wait_for("all have failed", lambda: failed_count(sender) == COUNT * len(agents), LIMIT_SECONDS)

    def retry_all() -> None:
        output = sender.run("event", "-retry-failed", "item", seconds=LIMIT_SECONDS)
        if output.count(f"{COUNT} of {COUNT} events succeeded") != len(agents):
            sys.exit(output)

    for agent in agents:
        agent.start()
    sender.run("wait", f"-alive={len(agents)}")
    first_cpu, first_peak = measure("first run", agents, fail_all)
    configure("ok")
    for agent in agents:
        agent.run("reload")
    cpu, peak = measure("retry", agents, retry_all)
    print(f"{cpu / first_cpu:.2f} times the CPU time, {peak - first_peak:.1f} MiB more memory")
    return cpu <= TIME_RATIO_MAX * first_cpu and peak - first_peak <= MEBIBYTES_MORE_MAX


def main() -> int:
    with tempfile.TemporaryDirectory() as directory:
        os.chdir(directory)
        Path("answer.py").write_text(HANDLER)
        configure("error")
        agents = [
            PlainAgent(PROGRAM, name, host, Path(directory), f"-event-store={name}", "-config-file=handler.json",
                       "-log-level=err", *([] if name == "a" else [f"-retry-join={NODES['a']}"]))
            for name, host in NODES.items()]
        try:
            return 0 if compare(agents) else 1
        finally:
            kill(*agents)


sys.exit(main())
