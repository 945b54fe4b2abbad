"""Bounded waits and commands."""
import subprocess
import threading
import time
from collections.abc import Callable

# Only the main thread receives signals. This makes the others unwind and clean up.
interrupted = threading.Event()


class Failure(Exception):
    """A measurement could not be completed."""


def pause(seconds: float) -> None:
    if interrupted.wait(seconds):
        raise Failure("interrupted")


def holds_within(seconds: float, condition: Callable[[], bool], interval: float = 0.1) -> bool:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        pause(interval)
    return True


def wait_until(what: str, condition: Callable[[], bool], seconds: float = 60, interval: float = 0.1) -> None:
    if not holds_within(seconds, condition, interval):
        raise Failure(f"timeout: waited {seconds:.0f} s until {what}")


def run(*words: str, stdin: str = "", seconds: float = 60, check: bool = True) -> str:
    """Runs a command and returns its output."""
    pause(0)
    try:
        done = subprocess.run(words, input=stdin, text=True, capture_output=True, timeout=seconds)
    except subprocess.TimeoutExpired:
        raise Failure(f"timeout: waited {seconds:.0f} s for {' '.join(words)}") from None
    if check and done.returncode != 0:
        raise Failure(f"{' '.join(words)}: exit code {done.returncode}: {(done.stdout + done.stderr)[-300:]}")
    return done.stdout


def succeeds(action: Callable[[], object]) -> bool:
    try:
        action()
    except Failure:
        return False
    return True
