"""The end-to-end tests and the library's tests of one release: lists them, and runs them against a program."""
import json
import os
import queue
import shutil
import subprocess
import threading
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import TextIO

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]

# Each project with its namespace, and what stands for that in the name of a test.
PROJECTS = {"Serf.Blackbox.Tests": ("Serf.Blackbox.", ""), "Serf.Library.Tests": ("Serf.Library.Tests.", "Library.")}

# The tests mostly wait, and one that fails under this load is repeated alone.
THREAD_COUNT = 16

# A run that reports nothing for this long hangs. The longest test takes four minutes on a busy machine.
SILENCE_SECONDS = 600


@dataclass(frozen=True)
class Test:
    """A fact, or one row of a theory."""
    project: str
    id: str
    name: str
    method: str


@dataclass
class Result:
    errors: list[str] = field(default_factory=list)
    skip_reason: str | None = None


class Suite:
    def __init__(self, release: str, checkout: Path, program: Path):
        self.release = release
        self._checkout = checkout

        # Git must not take the repository around the checkout for that of the release.
        self._environment = {**os.environ, "SERF_BINARY": str(program), "GIT_CEILING_DIRECTORIES": str(checkout.parent)}

        # These tests reuse node names side by side, and expect no store unless they name one. No agent can create this.
        self._environment["STATE_DIRECTORY"] = "/proc/none"
        self._environment.setdefault("DOTNET_ROOT", str(Path(shutil.which("dotnet") or "dotnet").resolve().parent))
        self.tests = [test for project in PROJECTS for test in self._list(project)]

        # Errors that belong to no test, such as a failed cleanup of a class.
        self.errors: list[str] = []

    def run(self, tests: list[Test], log: TextIO) -> Iterator[tuple[Test, Result]]:
        """Yields each test when it ends. A test that a crash or a hang leaves without a result has failed."""
        for project in PROJECTS:
            if own := [test for test in tests if test.project == project]:
                yield from self._run_project(own, log)

    def _run_project(self, tests: list[Test], log: TextIO) -> Iterator[tuple[Test, Result]]:
        pending = {test.id: (test, Result()) for test in tests}
        for message in self._messages(tests, log):
            kind = message["$type"]
            test, result = pending.get(message.get("TestCaseUniqueID"), (None, None))
            if "Messages" in message:
                error = "\n".join(text for text in message["Messages"] + message["StackTraces"] if text)
                print(f"{kind}: {test.name if test else self.release}\n{error}", file=log, flush=True)
                (result.errors if result else self.errors).append(error)
            elif kind == "test-starting":
                print(f"{kind}: {test.name}", file=log, flush=True)
            elif kind == "test-skipped":
                result.skip_reason = message["Reason"]
                print(f"{kind}: {test.name}: {result.skip_reason}", file=log, flush=True)
            elif kind == "test-not-run":
                result.skip_reason = "Run by hand: make timed-test"
            elif kind == "test-finished":
                print(f"{kind}: {test.name} [{message['ExecutionTime']:.1f} s]", file=log, flush=True)
                log.write(message.get("Output", ""))
            elif kind == "test-case-finished":
                yield pending.pop(test.id)

        for test, result in pending.values():
            result.errors.append("No result: the run has crashed, or was ended because a test hung.")
            yield test, result

    def _runner(self, project: str) -> list[str]:
        return [f"{self._checkout}/artifacts/bin/{project}/debug/{project}", "-noColor", "-noAutoReporters",
                "-preEnumerateTheories", "-maxThreads", str(THREAD_COUNT)]

    def _list(self, project: str) -> list[Test]:
        # The list is kept from the first run, when the tests still had the libraries of their release.
        listing = self._checkout / f"artifacts/{project}.json"
        if not listing.exists():
            listing.write_bytes(subprocess.check_output([*self._runner(project), "-list", "full/json"], env=self._environment))
        return [Test(project, case["ID"], case["DisplayName"].replace(*PROJECTS[project], 1),
                     f"{case['Class']}.{case['Method']}".replace(*PROJECTS[project], 1))
                for case in json.loads(listing.read_bytes())]

    def _messages(self, tests: list[Test], log: TextIO) -> Iterator[dict]:
        selection = [word for test in tests for word in ("-id", test.id)]
        runner = self._runner(tests[0].project)
        if tests[0].project == "Serf.Blackbox.Tests":
            # Each has its own agents. One after the other, the tests of some classes would take ten minutes.
            runner += ["-parallelMode", "all"]
        isolation = ["sh", ROOT / "build/isolated.sh", "sh", HERE / "isolate.sh"]
        process = subprocess.Popen([*isolation, *runner, "-reporter", "json", *selection], cwd=self._checkout,
                                   env=self._environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                   stderr=subprocess.STDOUT, encoding="utf-8", errors="replace")
        lines: queue.Queue[str] = queue.Queue()
        threading.Thread(target=_forward, args=(process.stdout, lines), daemon=True).start()
        try:
            while line := lines.get(timeout=SILENCE_SECONDS):
                try:
                    message = json.loads(line)
                except json.JSONDecodeError:
                    message = None
                if isinstance(message, dict) and "$type" in message:
                    yield message
                else:
                    log.write(line)
        except queue.Empty:
            print(f"Nothing has happened for {SILENCE_SECONDS} s, so the run is ended.", file=log, flush=True)
        finally:
            process.kill()
            process.wait()


def _forward(output: TextIO, lines: queue.Queue[str]) -> None:
    for line in output:
        lines.put(line)
    lines.put("")
