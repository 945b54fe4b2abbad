"""Runs the end-to-end tests and the library's tests and samples of the last release against today's program and libraries.

See tests/README.md#released-tests.
"""
import argparse
import shutil
import subprocess
import sys
import tempfile
import time
from collections import Counter
from pathlib import Path
from typing import TextIO

from changed import find_changes
from libraries import replace_libraries
from permitted import ListError, Permit, permits_of, read_permits
from suite import HERE, PROJECTS, ROOT, Result, Suite, Test

WORK = ROOT / "artifacts/compat"
RELEASE_PAGE = ROOT / "docs/releases/3.0.md"

# The reports that take many minutes skip themselves with these words.
EXPECTED_SKIP = "Run by hand: make "

# These run one after the other, for minutes. .ci/run leaves today's versions to the nightly run too.
NIGHTLY_CLASSES = (".FloodTests.", ".NetworkTests.", ".OutcomeTests.", ".QueueEnduranceTests.", ".AlarmLifeTests.")

ERROR_LINE_COUNT = 8
PROGRESS_SECONDS = 30


class Report:
    def __init__(self) -> None:
        (WORK / "logs").mkdir(parents=True, exist_ok=True)
        self.directory = Path(tempfile.mkdtemp(prefix=time.strftime("%Y%m%d-%H%M%S-"), dir=WORK / "logs"))
        self.directory.chmod(0o755)
        self.notes: list[str] = []
        self.failures: list[str] = []
        self.totals: list[str] = []

    def open_log(self, name: str) -> TextIO:
        return (self.directory / f"{name}.log").open("a", errors="backslashreplace")

    def fail(self, title: str, details: list[str]) -> None:
        self.failures.append("\n".join([title, *(f"    {line[:300]}" for line in details)]))

    def finish(self) -> None:
        verdict = f"Failed! Findings: {len(self.failures)}." if self.failures else "Passed!"
        lines = [*self.notes, *self.failures, *self.totals, f"{verdict} The logs are in {self.directory}"]
        with self.open_log("report") as log:
            for output in log, sys.stdout:
                print("", *lines, sep="\n", file=output)


def summary_of(error: str) -> list[str]:
    """The beginning of the message, and the place in the test."""
    lines = error.splitlines()
    message = [line for line in lines if not line.startswith("   at ")]
    places = [line.rpartition("/")[2] for line in lines if line.startswith("   at ") and "Tests.cs:line " in line]
    return message[:ERROR_LINE_COUNT] + [f"at {place}" for place in places[:1]]


def run_together(suite: Suite, tests: list[Test], report: Report) -> dict[Test, Result]:
    results = {}
    told = time.monotonic()
    print(f"{suite.release}: running {len(tests)} tests")
    with report.open_log(suite.release) as log:
        for test, result in suite.run(tests, log):
            results[test] = result
            if time.monotonic() - told >= PROGRESS_SECONDS:
                print(f"{suite.release}: {len(results)} of {len(tests)} tests have run")
                told = time.monotonic()
    return results


def run_alone(suite: Suite, test: Test, report: Report) -> Result:
    print(f"{suite.release}: repeating alone: {test.name}")
    with report.open_log(f"{suite.release}-repeated") as log:
        return dict(suite.run([test], log))[test]


def check_tests(suite: Suite, tests: list[Test], permits: dict[Test, Permit], report: Report) -> None:
    timed = {test for test in tests if test in permits and permits[test].reason == "timed"}
    tests = [test for test in tests if test not in timed]
    results = run_together(suite, tests, report)
    counts = Counter("left out as timed" for _ in timed)
    for test in sorted(tests, key=lambda test: test.name):
        result, permit, title = results[test], permits.get(test), f"{suite.release} {test.name}"
        if result.errors and permit:
            counts["failed as listed"] += 1
        elif result.errors:
            second = run_alone(suite, test, report)
            if second.errors or second.skip_reason:
                counts["broken"] += 1
                errors = second.errors or result.errors
                report.fail(f"BROKEN, also when repeated alone: {title}", summary_of(errors[0]))
            else:
                counts["passed when repeated alone"] += 1
                report.notes.append(f"FAILED ONCE, and passed when repeated alone: {title}")
                report.notes.append(f"    {summary_of(result.errors[0])[0][:300]}")
        elif result.skip_reason:
            counts["skipped"] += 1
            if not result.skip_reason.startswith(EXPECTED_SKIP):
                report.fail(f"SKIPPED, because this machine lacks something: {title}", [result.skip_reason])
        else:
            counts["passed"] += 1
            if permit:
                report.notes.append(f"PASSES, although {permit.place} lists it: {title}")

    for error in suite.errors:
        report.fail(f"ERROR outside of a test: {suite.release}", summary_of(error))
    report.totals.append(f"{suite.release}: " + ", ".join(f"{count} {kind}" for kind, count in counts.most_common()))


def check_samples(release: str, commit: str, packages: list[str], report: Report) -> None:
    print(f"{release}: building and running the samples")
    with report.open_log(f"{release}-samples") as log:
        code = subprocess.call(["sh", ROOT / "tests/system/packages/samples.sh", *packages, commit],
                               stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    if code == 0:
        report.totals.append(f"{release}: the samples work")
    else:
        lines = Path(log.name).read_text(errors="replace").splitlines()
        report.fail(f"BROKEN: {release} samples", lines[-ERROR_LINE_COUNT:])


def changed_tests(suite: Suite) -> list[Test]:
    changes = {project: find_changes(WORK / suite.release, ROOT, project) for project in PROJECTS}
    tests = [test for test in suite.tests if changes[test.project].covers(test.method)]
    print(f"{suite.release}: {len(tests)} of {len(suite.tests)} tests have been changed or deleted, or use something that has")
    return [test for test in tests if not any(name in test.name for name in NIGHTLY_CLASSES)]


def check(arguments: argparse.Namespace, program: Path) -> int:
    release, commit = arguments.release
    permits = read_permits(HERE / "permitted.txt", release, RELEASE_PAGE)
    suite = Suite(release, WORK / release, program)
    # After the listing, so that a test which cannot be loaded with today's libraries is not overlooked.
    replace_libraries(WORK / release, ROOT)
    permitted = permits_of(suite, permits)

    parts = [part.strip() for part in arguments.only.split(",") if part.strip()]
    name_parts = [part for part in parts if part != "samples"]
    for part in name_parts:
        if not any(part in test.name for test in suite.tests):
            print(f"No test has '{part}' in its name.", file=sys.stderr)
            return 2

    report = Report()
    tests = changed_tests(suite) if arguments.changed else suite.tests
    tests = [test for test in tests if not parts or any(part in test.name for part in name_parts)]
    if tests:
        check_tests(suite, tests, permitted, report)
    if arguments.packages and (not parts or "samples" in parts):
        check_samples(release, commit, arguments.packages, report)
    report.finish()
    return 1 if report.failures else 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--program", required=True)
    parser.add_argument("--packages", nargs=2, metavar=("DIRECTORY", "VERSION"), help="builds the samples against these")
    parser.add_argument("--changed", action="store_true", help="only the tests that differ in today's tree")
    parser.add_argument("--release", required=True, nargs=2, metavar=("RELEASE", "COMMIT"), help="built by build.sh")
    parser.add_argument("--only", default="", help="parts of the names of tests, or `samples`, separated by commas")
    arguments = parser.parse_args()
    sys.stdout.reconfigure(line_buffering=True, errors="backslashreplace")

    # A copy, so that a build during the run does not change it. Tests also start it as another user.
    with tempfile.TemporaryDirectory(prefix="serf-compat-") as directory:
        program = Path(directory, "serf")
        try:
            shutil.copy(arguments.program, program)
            for path in program, program.parent:
                path.chmod(0o755)
            return check(arguments, program)
        except (ListError, OSError) as error:
            print(error, file=sys.stderr)
            return 2


if __name__ == "__main__":
    sys.exit(main())
