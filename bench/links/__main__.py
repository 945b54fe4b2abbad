"""Measures real agents on slow and distant links, and short of CPU time. Exits with 1 if a goal is missed."""
import argparse
import os
import shutil
import signal
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from fnmatch import fnmatchcase
from pathlib import Path

from catalog import Measurement, measurements
from cluster import Cluster
from harness import Failure, interrupted
from report import Result, row, table

PACKAGES = {"ip": "iproute2", "tc": "iproute2", "unshare": "util-linux", "nsenter": "util-linux", "nft": "nftables",
            "curl": "curl", "vde_switch": "vde-switch", "wirefilter": "vde-wirefilter"}


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="bench/links", description=__doc__)
    parser.add_argument("program", type=lambda path: str(Path(path).absolute()))
    parser.add_argument("--filter", default="*", help="names or patterns, such as 'overload,burst,*/2mbit/400ms'")
    parser.add_argument("--report", type=Path, metavar="FILE", help="also write the table to this file")
    parser.add_argument("--logs", type=Path, metavar="DIRECTORY", help="keep the agents' logs there")
    parser.add_argument("--parallel", type=int, default=6, help="mostly idle measurements that run side by side")
    parser.add_argument("--quota", type=float, metavar="PERCENT", help="a fixed share of one core for 'overload'")
    return parser.parse_args()


def select(known: list[Measurement], patterns: list[str]) -> list[Measurement]:
    def matches(one: Measurement, pattern: str) -> bool:
        return fnmatchcase(one.name, pattern) or fnmatchcase(one.name, f"{pattern}/*")

    for pattern in patterns:
        if not any(matches(one, pattern) for one in known):
            sys.exit(f"No measurement matches '{pattern}'. The names are:\n" + "\n".join(one.name for one in known))
    return [one for one in known if any(matches(one, pattern) for pattern in patterns)]


def require(tools: set[str]) -> None:
    if missing := sorted(tool for tool in tools if not shutil.which(tool)):
        packages = " ".join(sorted({PACKAGES[tool] for tool in missing}))
        sys.exit(f"Missing programs: {', '.join(missing)}\nOn Debian or Ubuntu: sudo apt-get install {packages}")


def perform(measurement: Measurement, program: str, logs: Path | None) -> list[Result]:
    if interrupted.is_set():
        return []
    with tempfile.TemporaryDirectory(prefix="serf-links-") as directory, ExitStack() as cleanup:
        try:
            results = measurement.measure(Cluster(program, Path(directory), cleanup))
        except (Failure, OSError) as error:
            results = [Result("", "not measured", "", False, " ".join(str(error).split()))]
        if logs:
            kept = logs / measurement.name.replace("/", "-")
            kept.mkdir(parents=True, exist_ok=True)
            for log in Path(directory).glob("*.log"):
                shutil.copy(log, kept)
    print("\n".join(row(measurement.name, result) for result in results), flush=True)
    return results


def main() -> int:
    options = parse_options()
    if os.environ.get("SERF_COMPARE_ISOLATED") != "1":
        sys.exit("This benchmark needs network namespaces: run 'make links' as root.")
    if not shutil.which(options.program):
        sys.exit(f"{options.program} is not an executable file.")
    require({"ip", "tc", "unshare", "nsenter"})
    selected = select(measurements(options.quota), options.filter.split(","))
    require({tool for one in selected for tool in one.tools})
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, lambda *_: interrupted.set())

    with ThreadPoolExecutor(max(1, options.parallel)) as pool:
        shared = {one: pool.submit(perform, one, options.program, options.logs)
                  for one in selected if not one.runs_alone}
    results = {one.name: perform(one, options.program, options.logs) if one.runs_alone else shared[one].result()
               for one in selected}

    print("\n" + table(results), end="")
    if options.report:
        options.report.parent.mkdir(parents=True, exist_ok=True)
        options.report.write_text(table(results))
    return 0 if not interrupted.is_set() and all(result.is_met for own in results.values() for result in own) else 1


if __name__ == "__main__":
    sys.exit(main())
