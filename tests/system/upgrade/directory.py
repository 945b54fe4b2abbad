"""directory.py PROGRAM ARCHIVE: lets a release write a small data directory with all that it can store, and archives it.

StoredDirectoryTests opens these archives. Add that of the last release with `make upgrade-data`.
"""
import json
import os
import sys
import tarfile
import tempfile
from pathlib import Path

from cluster import Node, Program
from harness import Failure, kill, new_key, run, wait_for

# A run appends a line to the ledger, and then does what the file LEDGER.PAYLOAD says, if there is one.
HANDLER = ('payload=$(cat); echo $SERF_USER_EVENT $payload $(cat "${SERF_FILE:-/dev/null}") >>"$LEDGER"; '
           '[ ! -e "$LEDGER.$payload" ] || . "$LEDGER.$payload"')

# Nothing may expire while the archive is in use.
FOREVER = "800000h"


class Writer:
    def __init__(self, root: Path, program: Program) -> None:
        self.root = root
        self.node = Node(root, 1, program)
        self.release = tuple(int(part) for part in program.release.split(".")[:2])
        self.key = self.node.directory / "anna"
        self.ledger = root / "ledger"
        self.ledger.touch()
        os.environ["LEDGER"] = str(self.ledger)

    def write(self) -> None:
        self.set_up()
        self.node.start()
        wait_for("a key of `serf once` runs", self.call_once, 20)
        key = new_key()
        self.node.run("keys", f"-install={key}")
        self.node.run("keys", f"-use={key}")
        for payload in "one", "two", "three":
            self.node.run("event", "-coalesce=false", "-wait=30s", "note", payload)
        if self.release >= (1, 19):
            self.node.run("tags", "-set=zone=west")
            self.node.run("event", "-keep", self.file("site-s1"), "site", "s1")
        if self.release >= (1, 20):
            self.node.run("event", "later", "unhandled")
            for version in "v1", "v2":
                self.node.run("deploy", f"-sign={self.key}", self.file(f"app-{version}"), "app", version,
                              "--", "cat", "data.txt")
        self.send_jobs()

    def set_up(self) -> None:
        settings: dict[str, object] = {
            "event_handlers": [f"{events}={HANDLER}" for events in ("user:note", "user:site", "one:mail")],
            "event_store_age": FOREVER,
            "handler_retries": 0,
        }
        directory = self.node.directory
        if self.release >= (1, 18):
            signer = run(self.node.binary, "keygen", f"-sign={self.root}/anna").strip()
            self.node.init(*([f"-signer=anna:{signer}"] if self.release >= (1, 20) else []))
            (self.root / "anna").rename(self.key)
        else:
            directory.mkdir(mode=0o700)
            (directory / "keyring").write_text(json.dumps([new_key()]))
            settings |= {"node_name": self.node.name, "bind": self.node.host, "rpc_addr": self.node.rpc_address,
                         "keyring_file": f"{directory}/keyring", "event_store": f"{directory}/events",
                         "snapshot_path": f"{directory}/snapshot"}
        (directory / "serf.json").write_text(json.dumps(settings, indent=2))

    def call_once(self) -> bool:
        # No key is kept longer than ten years.
        words = ["once", "-of=1", "-timeout=5s", "-keep=87600h", "migrated", "--", "true"]
        return self.node.attempt(*words).returncode == 0

    def send_jobs(self) -> None:
        """One job succeeds, one fails, one is running at the end, and the others wait behind it."""
        self.ledger.with_suffix(".bad").write_text("exit 1")
        self.ledger.with_suffix(".slow").write_text("sleep 20")
        for payload in "done", "bad", "slow":
            self.node.run("event", "-coalesce=false", "mail", payload)
            wait_for(f"the job {payload} runs", lambda: f"mail {payload}" in self.ledger.read_text())
        self.node.run("event", "-coalesce=false", "mail", "waiting")
        if self.release >= (1, 18):
            self.node.run("event", self.file("attachment"), "mail", "attached")
        if self.release >= (1, 24):
            self.node.run("event", "-key=order-7", "mail", "keyed")
            self.node.run("event", "-delay=100d", "mail", "delayed")

    def file(self, content: str) -> str:
        path = self.root / "data.txt"
        path.write_text(content)
        return f"-file={path}"

    def archive(self, path: str) -> None:
        for settings in self.node.directory.glob("*.json"):
            settings.write_text(settings.read_text().replace(str(self.node.directory), "DIRECTORY"))
        with tarfile.open(path, "w:gz") as archive:
            for entry in sorted(self.node.directory.iterdir()):
                archive.add(entry, entry.name)


def main() -> int:
    with tempfile.TemporaryDirectory() as root:
        writer = Writer(Path(root), Program(sys.argv[1]))
        try:
            writer.write()
        except Failure as failure:
            print("FAILED:", failure)
            return 1
        finally:
            kill(writer.node)
        writer.archive(sys.argv[2])
    return 0


if __name__ == "__main__":
    sys.exit(main())
