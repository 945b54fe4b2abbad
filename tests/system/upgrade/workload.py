"""Users who send events, files and all kinds of jobs and call `serf once` all the time, also on a restarting node."""
import hashlib
import itertools
import os
import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster, Node
from harness import Failure
from ledger import Ledger


class Workload:
    def __init__(self, cluster: Cluster, ledger: Ledger):
        self._cluster = cluster
        self._nodes = cluster.nodes
        self._ledger = ledger
        self._numbers = itertools.count(1)
        self._keys: list[str] = []
        self._keyed_jobs: list[str] = []
        self._ended = threading.Event()
        self._pool = ThreadPoolExecutor(8)
        self._users = []

    def start(self) -> None:
        tasks = [(self.send_event, 0.1), (self.send_job, 0.4), (self._send_delayed_job, 1), (self._send_keyed_job, 1),
                 (self.send_file, 0.7), (self._call_once, 0.3)]
        self._users = [self._pool.submit(self._repeat, task, pause) for task, pause in tasks]

    def stop(self) -> None:
        self._ended.set()
        for user in self._users:
            user.result()

    def send_event(self, node: Node) -> bool:
        return self._send(node, "event", self._name(node), [one.name for one in self._nodes])

    def send_job(self, node: Node) -> bool:
        return self._send(node, "job", self._name(node), [""])

    def send_file(self, node: Node) -> bool:
        name, content = self._name(node), os.urandom(300_000)
        path = self._cluster.root / f"{name}.bin"
        path.write_bytes(content)
        self._ledger.note_content(name, hashlib.sha256(content).hexdigest())
        is_accepted = self._send(node, "file", name, [one.name for one in self._nodes], f"-file={path}")
        path.unlink()
        return is_accepted

    def race(self) -> bool:
        """All nodes call with a new key. Returns whether one has won."""
        key = f"key{next(self._numbers)}"
        with ThreadPoolExecutor(len(self._nodes)) as pool:
            exit_codes = list(pool.map(lambda node: self._once(node, key), self._nodes))
        self._keys.append(key)
        return 0 in exit_codes

    def repeat_keys(self) -> None:
        """Calls each key so far again, which must still be taken."""
        for key in list(self._keys):
            self._once(random.choice(self._nodes), key)

    def repeat_keyed_jobs(self) -> None:
        """Sends each keyed job again, through any node. The agent must know it as a repeat."""
        for name in list(self._keyed_jobs):
            node = random.choice(self._nodes)
            result = node.attempt("event", f"-key={name}", "job", name)
            if result.returncode != 0 or "Not sent again" not in result.stderr:
                raise Failure(f"{node} does not know the job {name} as a repeat: {result}")

    def _send_delayed_job(self, node: Node) -> None:
        name, seconds = self._name(node), random.randint(1, 20)
        self._ledger.note_time(name, time.time() + seconds)
        if self._send(node, "job", name, [""], f"-delay={seconds}s"):
            self._ledger.accept("delayed", name, [])

    def _send_keyed_job(self, node: Node) -> None:
        name = self._name(node)
        if self._send(node, "job", name, [""], f"-key={name}"):
            self._ledger.accept("keyed", name, [])
            # Until then, the other nodes may not have it.
            time.sleep(1)
            self._keyed_jobs.append(name)

    def _call_once(self, node: Node) -> None:
        self.race()
        self._once(node, random.choice(self._keys))

    def _once(self, node: Node, key: str) -> int:
        result = node.attempt("once", f"-of={len(self._nodes)}", "-timeout=5s", key, "--",
                              "sh", "-c", f"echo once {key} {node.name} - >>'{self._ledger.path}'")
        self._ledger.note_call(key, node.name, result.returncode)
        return result.returncode

    def _name(self, node: Node) -> str:
        return f"{next(self._numbers)}-from-{node.name}-{node.program.release}"

    def _send(self, node: Node, kind: str, name: str, owed_by: list[str], *flags: str) -> bool:
        is_accepted = node.attempt("event", "-coalesce=false", *flags, kind, name).returncode == 0
        if is_accepted:
            self._ledger.accept(kind, name, owed_by)
        return is_accepted

    def _repeat(self, task, pause: float) -> None:
        while not self._ended.wait(pause):
            task(random.choice(self._nodes))
