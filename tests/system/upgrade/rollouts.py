"""rollouts.py OLD NEW: a cluster upgrades itself with the manual's command, and rollouts cross the two releases.

Each node is a user unit. A thread plays its systemd, and run.sh provides /run/systemd/system.
"""
import shlex
import shutil
import sys
import threading
from pathlib import Path

from cluster import Program, releases_of
from harness import Agent, Failure, attempt, kill, run, wait_for

SYSTEMCTL = """#!/bin/sh
case $* in
*ActiveState*) echo ActiveState=active ;;
*restart*) kill -INT "$(cat "$HOME/pid")" ;;
esac
"""
RESTART = "systemctl --user --no-block restart serf"

# It passes unless the node's home has the file `broken`.
CHECK = '-check=echo checked >>"$HOME/checks"; [ ! -e "$HOME/broken" ]'


class Server(Agent):
    def __init__(self, root: Path, number: int, program: Program):
        self.home = root / f"n{number}"
        self.binary = self.home / ".local/bin/serf"
        self.binary.parent.mkdir(parents=True)
        shutil.copy(program.path, self.binary)
        prefix = ["env", f"HOME={self.home}", f"PATH={root}/bin:/usr/bin:/bin"]
        super().__init__(self.binary, ".serf", f"127.0.42.{number}", self.home, prefix)
        self.name = self.home.name
        self._is_enabled = True
        self._manager = threading.Thread(target=self._manage)

    def enable(self) -> None:
        self._manager.start()
        wait_for(f"{self} answers", lambda: self.attempt("members").returncode == 0)

    def disable(self) -> None:
        self._is_enabled = False
        while self._manager.is_alive():
            kill(self)
            self._manager.join(0.1)

    def count(self, name: str) -> int:
        """The lines in this file of the node's home."""
        path = self.home / name
        return len(path.read_text().splitlines()) if path.exists() else 0

    def _manage(self) -> None:
        while self._is_enabled:
            self.launch()
            (self.home / "pid").write_text(str(self.process.pid))
            with (self.home / "starts").open("a") as starts:
                print(self.process.pid, file=starts)
            self.process.wait()


class Scenario:
    def __init__(self, old: Program, new: Program):
        self.old, self.new = old, new
        self.root = Path(f"{old.release}-rollouts").resolve()
        (self.root / "bin").mkdir(parents=True)
        for name, text in ("systemctl", SYSTEMCTL), ("loginctl", "#!/bin/sh\necho Linger=yes\n"):
            (self.root / "bin" / name).write_text(text)
            (self.root / "bin" / name).chmod(0o755)
        self.servers = [Server(self.root, number, old) for number in (1, 2, 3)]
        self.key = self.root / "anna"

    def run(self) -> None:
        self.set_up()
        self.check_earlier_nodes()
        self.check_failed_upgrade()
        self.check_earlier_client()
        self.install(self.old, CHECK)
        self.install(self.new)

    def set_up(self) -> None:
        signer = run(self.old.path, "keygen", f"-sign={self.key}").strip()
        first = self.servers[0]
        first.init(f"-signer=anna:{signer}")
        first.enable()
        for server in self.servers[1:]:
            server.join(first.run("invite"))
            server.enable()
        self.await_releases(self.old, self.old, self.old)

    def check_earlier_nodes(self) -> None:
        self.expect(0, "3 of 3 nodes", self.new, CHECK, "true")
        self.expect_counts("checks", [1, 1, 1])
        self.expect(0, "3 of 3 nodes", self.new, "-restart", RESTART)
        self.expect_counts("starts", [2, 2, 2])
        self.expect(1, "n2: failed: has not restarted", self.new, "-restart", "-check-timeout=2s", "true")

    def check_earlier_client(self) -> None:
        starts = self.counts("starts")
        self.expect(0, "3 of 3 nodes", self.old, "-restart", CHECK, RESTART)
        self.expect_counts("starts", [count + 1 for count in starts])

    def check_failed_upgrade(self) -> None:
        """The order is n2, n3, and then the client's own node."""
        broken = self.servers[2].home / "broken"
        broken.touch()
        text = self.expect(1, "n3: failed: check not passed", self.new, "-check-timeout=20s", CHECK,
                           *self.installation(self.new))
        self.await_releases(self.old, self.new, self.new)

        broken.unlink()
        starts = self.counts("starts")
        resume = shlex.split(text.splitlines()[-1])
        self.expect_call(0, "2 of 2 nodes", self.new, resume[1:])
        self.await_releases(self.new, self.new, self.new)
        self.expect_counts("starts", [starts[0] + 1, starts[1], starts[2] + 1])

    def install(self, program: Program, *flags: str) -> None:
        self.expect(0, "3 of 3 nodes", self.new, *flags, *self.installation(program))
        self.await_releases(program, program, program)

    def installation(self, program: Program) -> list[str]:
        shutil.copy(program.path, self.root / "serf")
        return ["-restart", f"-file={self.root}/serf", "--", "./serf", "install"]

    def expect(self, code: int, part: str, client: Program, *words: str) -> str:
        return self.expect_call(code, part, client, ["run", f"-sign={self.key}", "-batch=1", *words])

    def expect_call(self, code: int, part: str, client: Program, words: list[str]) -> str:
        """Runs the client through the first node's agent, and returns its stderr."""
        result = attempt(client.path, *words, environment=self.servers[0].environment())
        text = f"$ serf {shlex.join(words)}\n{result.stdout}{result.stderr}"
        with (self.root / "client.log").open("a") as log:
            print(text, file=log)
        if result.returncode != code or part not in result.stdout + result.stderr:
            raise Failure(f"{client.release} exits with {result.returncode}; expected {code} and '{part}':\n{text}")
        return result.stderr

    def counts(self, name: str) -> list[int]:
        return [server.count(name) for server in self.servers]

    def expect_counts(self, name: str, counts: list[int]) -> None:
        if self.counts(name) != counts:
            raise Failure(f"the nodes have had {self.counts(name)} {name}, and not {counts}")

    def await_releases(self, *programs: Program) -> None:
        releases = {server.name: program.release for server, program in zip(self.servers, programs)}
        wait_for(f"all nodes list {releases}", lambda: all(releases_of(one) == releases for one in self.servers))


def main() -> int:
    old, new = Program(sys.argv[1]), Program(sys.argv[2])
    scenario = Scenario(old, new)
    try:
        scenario.run()
    except Failure as failure:
        print("  FAILED:", failure)
        return 1
    finally:
        for server in scenario.servers:
            server.disable()
    print("  the cluster upgrades itself, and rollouts cross the releases")
    return 0


if __name__ == "__main__":
    sys.exit(main())
