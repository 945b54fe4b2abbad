"""Reads permitted.txt, the list of the released tests that may fail."""
from dataclasses import dataclass
from pathlib import Path

from suite import Suite, Test

REASONS = ("break", "words", "checkout", "wrong", "internal", "timed")


class ListError(Exception):
    """The list has a mistake."""


@dataclass(frozen=True)
class Permit:
    place: str
    name: str
    reason: str

    def covers(self, test: Test) -> bool:
        return self.name in (test.name, test.method)


def rows_of(page: Path) -> list[str]:
    """The first cell of each row in the tables of a page."""
    return [line.split("|")[1].strip() for line in page.read_text().splitlines() if line.startswith("| ")]


def read_permits(path: Path, last_release: str, release_page: Path) -> list[Permit]:
    rows = rows_of(release_page)
    permits = []
    reason = None
    for number, line in enumerate(path.read_text().splitlines(), 1):
        place = f"{path.name}:{number}"
        if not line.strip():
            reason = None
        elif line.startswith("#"):
            continue
        elif not line[0].isspace():
            reason, _, explanation = line.partition(":")
            if reason not in REASONS:
                raise ListError(f"{place}: '{reason}' is none of the reasons: {', '.join(REASONS)}. Indent a test")
            if not explanation.strip():
                raise ListError(f"{place}: the reason has no explanation")
            if reason == "break" and sum(row.startswith(explanation.strip()) for row in rows) != 1:
                raise ListError(f"{place}: exactly one row of {release_page.name} must begin with these words")
        else:
            release, _, name = line.strip().partition(" ")
            if not reason:
                raise ListError(f"{place}: no reason stands above this test")
            if release != last_release:
                raise ListError(f"{place}: '{release}' is not the last release, {last_release}")
            permits.append(Permit(place, name.strip(), reason))
    return permits


def permits_of(suite: Suite, permits: list[Permit]) -> dict[Test, Permit]:
    found: dict[Test, Permit] = {}
    for permit in permits:
        tests = [test for test in suite.tests if permit.covers(test)]
        if not tests:
            raise ListError(f"{permit.place}: release {suite.release} has no test {permit.name}")
        for test in tests:
            if test in found:
                raise ListError(f"{permit.place}: {test.name} is already listed at {found[test].place}")
            found[test] = permit
    return found
