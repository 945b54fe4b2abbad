"""Measures the one-script deploy and its rollback beside Ansible, on five servers through sshd; see docs/benchmarks.md."""
import argparse
import os
import statistics
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

from fleet import Fleet
from harness import Failure, run, say
from tools import Ansible, Serf, write_script

SERVER_COUNT = 5
ARCHIVE_BYTES = 20_000_000
FIRST_VERSION = "v0"


@dataclass
class Sample:
    seconds: float
    uploaded_bytes: int


# The samples of each step, by the name of the tool.
Samples = dict[str, dict[str, list[Sample]]]


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench/deploy", description=__doc__)
    parser.add_argument("program", type=lambda path: Path(path).absolute())
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--report", type=lambda path: Path(path).absolute(), metavar="FILE",
                        help="also write the table to this file")
    options = parser.parse_args()
    if options.rounds < 1:
        parser.error("--rounds must be at least 1")
    return options


def build(version: str) -> None:
    """Makes the directory VERSION and app.tar.gz. The data is random, so that no tool can reuse or compress it."""
    Path(version).mkdir()
    Path(version, "index.html").write_text(version)
    Path(version, "data").write_bytes(os.urandom(ARCHIVE_BYTES))
    run("tar", "-czf", "app.tar.gz", "-C", version, ".")


def measure(fleet: Fleet, install: Callable[[str], None], version: str) -> Sample:
    # Otherwise a tool that syncs its files would wait for those of the step before.
    run("sync", "--file-system", fleet.root)
    sent_before = fleet.workstation.sent_bytes()
    start = time.monotonic()
    install(version)
    sample = Sample(time.monotonic() - start, fleet.workstation.sent_bytes() - sent_before)
    for server in fleet.servers:
        server.verify(Path(version))
    return sample


def compare(fleet: Fleet, round_count: int) -> Samples:
    tools = [Serf(fleet), Ansible(fleet)]
    samples: Samples = defaultdict(lambda: {tool.name: [] for tool in tools})
    write_script()

    # The first deploy does not count. It opens the connections, and is the version to return to.
    build(FIRST_VERSION)
    for tool in tools:
        measure(fleet, tool.deploy, FIRST_VERSION)

    for number in range(1, round_count + 1):
        build(f"v{number}")
        for tool in tools if number % 2 == 1 else reversed(tools):
            for step, install, version in [("deploy", tool.deploy, f"v{number}"), ("rollback", tool.return_to, FIRST_VERSION)]:
                sample = measure(fleet, install, version)
                samples[step][tool.name].append(sample)
                say(f"round {number}, {tool.name}, {step}: {sample.seconds:.2f} s, {size(sample.uploaded_bytes)}")
    return samples


def size(count: float) -> str:
    return f"{count / 1e6:.1f} MB" if count >= 1e6 else f"{count / 1e3:.0f} kB"


def table(samples: Samples) -> str:
    rows = [["Median", *samples["deploy"]], ["---", "---:", "---:"]]
    for step, tools in samples.items():
        seconds = [statistics.median(sample.seconds for sample in rounds) for rounds in tools.values()]
        uploads = [statistics.median(sample.uploaded_bytes for sample in rounds) for rounds in tools.values()]
        rows.append([f"{step}: time", *[f"{median:.1f} s" for median in seconds]])
        rows.append([f"{step}: uploaded by the workstation", *[size(median) for median in uploads]])
    return "".join(f"| {' | '.join(row)} |\n" for row in rows)


def main() -> None:
    options = parse_options()
    if os.environ.get("SERF_COMPARE_ISOLATED") != "1" or os.geteuid() != 0:
        sys.exit("This benchmark needs network namespaces: run 'make ansible' as root.")
    with tempfile.TemporaryDirectory(prefix="serf-deploy-") as directory, ExitStack() as cleanup:
        os.chdir(directory)
        report = table(compare(Fleet(options.program, SERVER_COUNT, Path(directory), cleanup), options.rounds))
    print(f"\n{report}", end="")
    if options.report:
        options.report.parent.mkdir(parents=True, exist_ok=True)
        options.report.write_text(report)


try:
    main()
except Failure as failure:
    sys.exit(f"FAILED: {failure}")
