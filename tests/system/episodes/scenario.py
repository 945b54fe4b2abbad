"""scenario.py SERF FIRST..LAST JOBS: runs the episode of each seed, JOBS at once. See tests/README.md."""
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import say

FOLDER = Path("artifacts/episodes")
SHOWN_COUNT = 8
# The shell reaps the handlers of killed agents, as init does. All processes of the episode end with it.
ISOLATED = ["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c", '"$@"; exit $?', "sh"]


def passes(program: str, seed: int) -> bool:
    root = FOLDER / str(seed)
    shutil.rmtree(root, ignore_errors=True)
    root.mkdir(parents=True)
    episode = [sys.executable, "-B", str(Path(__file__).with_name("episode.py")), program, str(seed), str(root)]
    with (root / "story").open("w") as story, (root / "findings").open("w") as findings:
        exit_code = subprocess.call([*ISOLATED, *episode], stdin=subprocess.DEVNULL, stdout=story, stderr=findings)
    if exit_code == 0:
        say(f"seed {seed} has passed")
        shutil.rmtree(root)
        return True
    lines = (root / "findings").read_text().splitlines()
    say("\n    ".join([f"seed {seed} has FAILED; the story, findings and logs are in {root}", *lines[:SHOWN_COUNT]]))
    return False


def main() -> int:
    program, jobs = sys.argv[1], int(sys.argv[3])
    first, _, last = sys.argv[2].partition("..")
    seeds = range(int(first), int(last or first) + 1)
    with ThreadPoolExecutor(jobs) as pool:
        results = list(pool.map(lambda seed: passes(program, seed), seeds))
    say(f"{sum(results)} of {len(seeds)} episodes have passed")
    return 0 if results and all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
