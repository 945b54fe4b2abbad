"""Tests of the checks in permitted.py, which `make released-test` runs first."""
import tempfile
import unittest
from pathlib import Path

from permitted import ListError, read_permits

PAGE = """Do not use `serf old`.

| If you | Do this |
| --- | --- |
| use `serf a` | call it otherwise |
| use `serf b` | stop |
"""


def read(text: str) -> list[tuple[str, str]]:
    with tempfile.TemporaryDirectory() as directory:
        path, page = Path(directory, "permitted.txt"), Path(directory, "page.md")
        path.write_text(text)
        page.write_text(PAGE)
        return [(permit.reason, permit.name) for permit in read_permits(path, "2.0.0", page)]


class PermitTests(unittest.TestCase):
    def test_a_break_names_its_row(self) -> None:
        self.assertEqual([("break", "A.Test")], read("break: use `serf a`\n    2.0.0 A.Test\n"))

    def test_a_break_without_exactly_one_row_is_refused(self) -> None:
        for words in "use `serf c`", "use `serf", "call it otherwise", "Do not use":
            with self.subTest(words), self.assertRaisesRegex(ListError, "permitted.txt:1: exactly one row of page.md"):
                read(f"break: {words}\n    2.0.0 A.Test\n")

    def test_another_reason_needs_no_row(self) -> None:
        self.assertEqual([("words", "A.Test")], read("words: The hint differs.\n    2.0.0 A.Test\n"))

    def test_a_test_of_another_release_is_refused(self) -> None:
        with self.assertRaisesRegex(ListError, "permitted.txt:2: '1.24.0' is not the last release"):
            read("words: The hint differs.\n    1.24.0 A.Test\n")


if __name__ == "__main__":
    unittest.main()
