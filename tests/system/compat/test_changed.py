"""Tests of the selection in changed.py, which `make released-test` runs first."""
import tempfile
import unittest
from pathlib import Path

from changed import find_changes


def source(header: str, *members: str) -> str:
    return f"using Xunit;\n\nnamespace Old;\n\npublic class {header}\n{{\n" + "\n\n".join(members) + "\n}\n"


def fact(name: str, body: str) -> str:
    return f"    [Fact]\n    public void {name}()\n    {{\n        Begin();\n\n        {body};\n    }}"


FIRST = fact("First", "Exits(1)")
HELPER = "    public int Code() => 7;"
FILES = {
    "tests/P/P.csproj": '<Compile Include="../Other/Tool.cs" />',
    "tests/P/expected.txt": "recorded",
    "tests/Other/Tool.cs": source("Tool", HELPER),
    "tests/P/Harness/Root.cs": source("Root", "    protected int Port() => 6;"),
    "tests/P/Base.cs": source("Base : Root", "    protected Tool Make() => new(3);", fact("Inherited", "Exits(4)")),
    "tests/P/A.cs": source("A : Base", FIRST, fact("Second", "Exits(2)")),
    "tests/P/B.cs": source("B", fact("Third", 'Follow("docs/page.md", "P/StoredDirectories", "drive.py")')),
    "tests/P/drive.py": "drives",
    "tests/P/StoredDirectories/1.tar.gz": "archived",
    "docs/page.md": "prints five",
}
OF_A = ["A.First", "A.Second", "A.Inherited"]
ALL = [*OF_A, "B.Third"]


def selected(old: str, new: str) -> list[str]:
    """Replaces a text in all files and their paths, and deletes those that become empty."""
    assert any(old in name + text for name, text in FILES.items())
    with tempfile.TemporaryDirectory() as directory:
        released, today = Path(directory, "released"), Path(directory, "today")
        for name, text in FILES.items():
            for path, content in (released / name, text), (today / name.replace(old, new), text.replace(old, new)):
                path.parent.mkdir(parents=True, exist_ok=True)
                if content:
                    path.write_text(content)
        return list(filter(find_changes(released, today, "P").covers, ALL))


class ChangedTests(unittest.TestCase):
    def test_a_changed_skipped_or_deleted_test_selects_itself(self) -> None:
        self.assertEqual(["A.First"], selected("Exits(1)", "Exits(0)"))
        self.assertEqual(["A.First"], selected(FIRST, FIRST.replace("Fact", 'Fact(Skip = "no")')))
        self.assertEqual(["A.First"], selected(FIRST, ""))
        self.assertEqual(["A.Inherited"], selected("Exits(4)", "Exits(0)"))

    def test_a_deleted_file_selects_its_tests(self) -> None:
        self.assertEqual(OF_A, selected(FILES["tests/P/A.cs"], ""))

    def test_a_helper_selects_all_that_can_reach_it(self) -> None:
        self.assertEqual(OF_A, selected("new(3)", "new(0)"))
        self.assertEqual(OF_A, selected("=> 7", "=> 0"))

    def test_the_harness_selects_nothing(self) -> None:
        self.assertEqual([], selected("=> 6", "=> 0"))

    def test_an_addition_that_old_code_uses_selects_it(self) -> None:
        for member in "private void Exits(int code) { }", "public A() { }", "public override void Close() { }":
            self.assertEqual(OF_A, selected(FIRST, f"{FIRST}\n\n    {member}"))

    def test_other_additions_select_nothing(self) -> None:
        self.assertEqual([], selected(FIRST, f"    // Why.\n{FIRST}\n\n{fact('Added', 'Exits(9)')}"))
        self.assertEqual([], selected(HELPER, f"{HELPER}\n\n    public int Added() => 8;"))

    def test_moves_select_nothing(self) -> None:
        self.assertEqual([], selected("P/A.cs", "P/Area/A.cs"))
        self.assertEqual([], selected("Other/Tool.cs", "Elsewhere/Tool.cs"))
        self.assertEqual([], selected("namespace Old", "namespace New.Area"))
        self.assertEqual([], selected("using Xunit;", "using Serf.Jobs;\nusing static Serf.Limits;"))

    def test_a_project_that_leaves_files_out_selects_all(self) -> None:
        self.assertEqual(ALL, selected("<Compile ", '<Compile Remove="A.cs" /><Compile '))

    def test_a_named_file_selects_its_readers_and_other_data_selects_all(self) -> None:
        self.assertEqual(["B.Third"], selected("five", "six"))
        self.assertEqual(["B.Third"], selected("archived", "rewritten"))
        self.assertEqual(["B.Third"], selected("drives", "steers"))
        self.assertEqual(ALL, selected("recorded", "edited"))


if __name__ == "__main__":
    unittest.main()
