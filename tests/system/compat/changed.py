"""Finds the tests of a release that today's tree has changed or deleted. In doubt, a test counts as changed.

C# is compared member by member, without comments, usings and namespaces, and a file may have moved. A changed test
selects itself. Any other change selects the whole file, and then each file that names one of its types, and so on. The
harness selects nothing: every test uses it, and all tests take too long for CI.
"""
import re
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path

IGNORED_LINE = re.compile(r"^ *//.*\n|^(?:using|namespace) [\w. =]+;\n", re.MULTILINE)
IGNORED_IN_PROJECT = re.compile(r"<\w+ Include=[^>]*/>|</?ItemGroup>|<!--.*?-->|\s", re.DOTALL)
BETWEEN_MEMBERS = re.compile(r"\n\n+(?= {0,4}\S)|^[{}]$", re.MULTILINE)
TEST = re.compile(r"\[(?:Fact|Theory)\b.*?^    public [\w ]+ (\w+)\(", re.MULTILINE | re.DOTALL)
MEMBER_NAME = re.compile(r"^ *(?:public|internal|protected|private) .*?(\w+)(?:<[\w, ]+>)?(?:[(;]| [={]|$)",
                         re.MULTILINE)
TYPE = re.compile(r"^(?:\w+ |    public )(?:\w+ )*(?:class|struct|record|interface|enum) ([A-Z]\w*)", re.MULTILINE)
EXTENSION_METHOD = re.compile(r"(\w+)(?:<[\w, ]+>)?\(\s*this \w")
LINKED_FILE = re.compile(r'<(?:Compile|None) Include="\.\./([^"]+)"')

# The data directories of releases, which only the tests that name this directory open.
STORED = "StoredDirectories"


@dataclass
class Changes:
    is_everything: bool = False
    types: set[str] = field(default_factory=set)
    methods: set[str] = field(default_factory=set)

    def covers(self, method: str) -> bool:
        """Takes a name such as Cli.CliTests.Help. A method counts in any class, because it may be inherited."""
        *owners, name = re.split(r"[.+]", method)
        return self.is_everything or name in self.methods or owners[-1] in self.types


def find_changes(released: Path, today: Path, project: str) -> Changes:
    changes = Changes()
    examples = _changed_examples(released, today)
    files = {path: (_content(released / path), _content(_find(today, path)))
             for path in _files_of(released, project) if "Harness" not in path.parts and STORED not in path.parts}
    sources = [contents for path, contents in files.items() if path.suffix == ".cs"]
    for path in (path for path, (old, new) in files.items() if path.suffix != ".cs" and old != new):
        name = f'"{path.name}"'
        if any(name in old for old, _ in sources):
            examples.add(name)
        else:
            # Any test may use settings, scripts and recorded output that none of them names.
            changes.is_everything = True

    affected = []
    others = []
    for old, new in sources:
        methods = _changed_tests(old, new)
        if methods is None or any(example in old for example in examples):
            affected.append(old)
        else:
            changes.methods |= methods
            others.append((old, _words(old)))

    while affected:
        for source in affected:
            changes.types.update(TYPE.findall(source), EXTENSION_METHOD.findall(source))
        affected = [source for source, words in others if not changes.types.isdisjoint(words)]
        others = [(source, words) for source, words in others if changes.types.isdisjoint(words)]
    return changes


def _changed_tests(old: str, new: str) -> set[str] | None:
    """The changed tests of a file, or None if something has changed that other tests may use."""
    words = _words(old)
    for member in _members(new) - _members(old):
        if TEST.search(member):
            continue
        # An override, an overload or a constructor takes effect without a new call.
        name = MEMBER_NAME.search(member)
        if not name or name[1] in words or " override " in name[0]:
            return None

    tests = set()
    for member in _members(old) - _members(new):
        names = TEST.findall(member)
        if not names or any(words[name] > 1 for name in names):
            return None
        tests.update(names)
    return tests


def _changed_examples(released: Path, today: Path) -> set[str]:
    """The changed pages of the manual, samples and data directories, as a string in C# names them."""
    names = {path: f'{path.name}"' for path in [*released.glob("*.md"), *released.glob("docs/**/*.md")]}
    for pattern in "docs/samples/*/*.cs", "tests/Serf.Library.Examples/*.cs":
        names |= {path: f'"{path.parent.name}"' for path in released.glob(pattern)}
    names |= {path: f'{STORED}"' for path in released.glob(f"tests/**/{STORED}/*")}
    return {name for path, name in names.items() if _content(path) != _content(today / path.relative_to(released))}


def _files_of(checkout: Path, project: str) -> list[Path]:
    tests = checkout / "tests"
    patterns = [f"{project}/**/*", *LINKED_FILE.findall((tests / project / f"{project}.csproj").read_text())]
    return [path.relative_to(checkout) for pattern in patterns for path in tests.glob(pattern) if path.is_file()]


def _find(today: Path, path: Path) -> Path:
    """Where a released file is today. One that has moved is found if no other file has its name."""
    if (today / path).exists():
        return today / path
    namesakes = list((today / "tests").rglob(path.name))
    return namesakes[0] if len(namesakes) == 1 else today / path


def _content(path: Path) -> str:
    """Without the parts that change when files and types move."""
    ignored = {".cs": IGNORED_LINE, ".csproj": IGNORED_IN_PROJECT}.get(path.suffix)
    return ignored.sub("", _read(path)) if ignored else _read(path)


def _members(source: str) -> Counter[str]:
    return Counter(member.strip("\n") for member in BETWEEN_MEMBERS.split(source) if member.strip())


def _words(source: str) -> Counter[str]:
    return Counter(re.findall(r"\w+", source))


def _read(path: Path) -> str:
    return path.read_text(encoding="utf-8", errors="surrogateescape") if path.is_file() else ""
