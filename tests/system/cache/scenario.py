"""scenario.py SERF PEER CACHE_DLL MINUTES SEED: runs the cache sample under faults. See tests/README.md.

Five instances, two agents and one HashiCorp Serf form an encrypted cluster. Entries live for a day, so only an
eviction removes one.
"""

import collections
import contextlib
import itertools
import os
import random
import re
import shutil
import signal
import sys
import threading
import time
from pathlib import Path

from harness import Daemon, Failure, PlainAgent, holds_within, kill, new_key, request, say

SERF, PEER, CACHE = (os.path.abspath(path) for path in sys.argv[1:4])
MINUTES, SEED = float(sys.argv[4]), int(sys.argv[5])
FOLDER = Path("artifacts/cache").absolute()
KEYS = [f"key{number}" for number in range(8)]
SECRET = new_key()
QUIET_LIMIT = 10  # seconds for an eviction in a whole cluster; less than the time between two state exchanges
FAULT_LIMIT = 90

chance = random.Random(SEED)
values = itertools.count()
counts = collections.Counter()


def wait_out(complaint, limit):
    """Waits until complaint() returns nothing, and returns the time that it took."""
    start, problem = time.monotonic(), None

    def is_over():
        nonlocal problem
        problem = complaint()
        return not problem

    if not holds_within(limit, is_over, interval=0.25):
        raise Failure(f"after {limit} s: {problem}")
    return time.monotonic() - start


class Node(Daemon):
    is_up = False

    def bring_up(self):
        self.launch_with([node.host for node in NODES if node is not self])
        self.is_up = True

    def take_down(self, how):
        self.is_up = False
        return self.end(how, 60)


class Agent(Node, PlainAgent):
    def __init__(self, program, name, number):
        super().__init__(program, name, f"127.0.60.{number}", FOLDER,
                         f"-encrypt={SECRET}", "-event-handler=user:evict=true", "-retry-interval=1s")

    def launch_with(self, seeds):
        self.launch(*(f"-retry-join={seed}" for seed in seeds))


class Instance(Node):
    def __init__(self, name, number):
        super().__init__(name, FOLDER)
        self.host = f"127.0.60.{number}"

    def launch_with(self, seeds):
        self.spawn("dotnet", CACHE, f"--urls=http://{self.host}:8080", f"--Database={FOLDER}/items",
                   "--Lifetime=1.00:00:00", f"--Serf:Name={self.name}", f"--Serf:Bind={self.host}",
                   f"--Serf:EncryptionKey={SECRET}", "--Logging:LogLevel:Microsoft.AspNetCore=Warning",
                   *(f"--Serf:Join:{index}={seed}" for index, seed in enumerate(seeds)))

    def request(self, method, path, body=None):
        """Returns the body of a successful response, or None."""
        status, text = request(self.host, 8080, method, path, body, seconds=2)
        return text if 200 <= status < 300 else None

    def get(self, key):
        return self.request("GET", f"/items/{key}")


INSTANCES = [Instance(f"cache{number}", number) for number in range(1, 6)]
AGENTS = [Agent(SERF, "agent1", 6), Agent(SERF, "agent2", 7)]
HASHICORP = Agent(PEER, "hashicorp", 8)
NODES = [*INSTANCES, *AGENTS, HASHICORP]


def up(nodes):
    return [node for node in nodes if node.is_up]


def write_without_eviction(key):
    with open(f"{FOLDER}/new", "w") as file:
        file.write(str(next(values)))
    os.replace(f"{FOLDER}/new", f"{FOLDER}/items/{key}")


def stale(keys=KEYS):
    for key in keys:
        with open(f"{FOLDER}/items/{key}") as file:
            stored = file.read()
        for instance in up(INSTANCES):
            if (value := instance.get(key)) != stored:
                return f"{instance.name} returns {value} for {key}, and the database has {stored}"


def disagreement():
    expected = sorted(node.name for node in up(NODES))
    for node in up(NODES):
        node.check_running()
    for agent in up(AGENTS):
        alive = sorted(line.split()[0] for line in agent.attempt("members", "-status=alive").stdout.splitlines())
        if alive != expected:
            return f"{agent.name} lists {alive} as alive, instead of {expected}"
    for instance in up(INSTANCES):
        if instance.request("GET", "/ready") != "Healthy":
            return f"{instance.name} is not ready"


@contextlib.contextmanager
def load():
    """Two clients write and read through random instances."""
    done = threading.Event()

    def client(choice):
        while not done.wait(0.05):
            key = choice(KEYS)
            written = choice(up(INSTANCES)).request("PUT", f"/items/{key}", str(next(values)))
            counts["writes" if written is not None else "interrupted writes"] += 1
            for _ in range(3):
                choice(up(INSTANCES)).get(key)

    clients = [threading.Thread(target=client, args=[random.Random(chance.random()).choice]) for _ in range(2)]
    for thread in clients:
        thread.start()
    try:
        yield
    finally:
        done.set()
        for thread in clients:
            thread.join()


def check_entries(limit):
    counts["longest wait for fresh entries, ms"] = max(
        counts["longest wait for fresh entries, ms"], round(1000 * wait_out(stale, limit)))
    counts["checks of all entries"] += 1


def check_results(name, payload, result):
    """Every live instance must report the result. Agents succeed with `evict`, and HashiCorp Serf is a failure."""
    output = chance.choice(up(AGENTS)).attempt("event", "-wait=30s", "-coalesce=false", name, payload).stdout
    for instance in INSTANCES:
        line = re.search(rf"^{instance.name}: (.*)", output, re.MULTILINE)
        if not line or not line[1].startswith(result if instance.is_up else "down"):
            raise Failure(f"wrong result for {instance.name}, after the event {name} {payload}:\n{output}")
    agents = len(up(AGENTS)) if name == "evict" else 0
    succeeded = agents + (len(up(INSTANCES)) if result == "ok" else 0)
    counted = agents + len(NODES) - len(up(NODES)) + HASHICORP.is_up + (len(up(INSTANCES)) if name == "evict" else 0)
    if f"\n{succeeded} of {counted} nodes succeeded" not in output:
        raise Failure(f"expected {succeeded} of {counted} nodes, after the event {name} {payload}:\n{output}")
    counts["checks of serf event -wait"] += 1


def check_operator():
    """An entry stays in the cache until the operator's event, and is gone when the command returns."""
    def uncached():
        before = [instance.get("manual") for instance in up(INSTANCES)]
        write_without_eviction("manual")
        if None in before or before != [instance.get("manual") for instance in up(INSTANCES)]:
            return "not every instance caches"

    wait_out(uncached, FAULT_LIMIT)
    check_results("evict", f"manual {next(values)}", "ok")
    if problem := stale(["manual"]):
        raise Failure(f"after serf event -wait: {problem}")
    check_results("evict", f"no/key {next(values)}", "failed")
    check_results("other", str(next(values)), "no handler")


def crash(nodes, is_noticed):
    with load():
        time.sleep(chance.uniform(0.2, 1))
        for node in nodes:
            node.take_down(signal.SIGKILL)
        if any(node in INSTANCES for node in nodes):
            # The worst moment: the instance has written, and has not published.
            write_without_eviction("last")
        time.sleep(chance.uniform(0, 1))
    if is_noticed:
        wait_out(disagreement, FAULT_LIMIT)
        wait_out(lambda: stale(["last"]), FAULT_LIMIT)
        check_entries(FAULT_LIMIT)
        check_operator()
    with load():
        for node in nodes:
            node.bring_up()
        wait_out(disagreement, FAULT_LIMIT)


def restart(instance):
    with load():
        if instance.take_down(signal.SIGTERM) != 0:
            raise Failure(f"{instance.name} has exited with {instance.process.returncode}")
        instance.bring_up()
        wait_out(disagreement, FAULT_LIMIT)


def freeze(instance):
    instance.is_up = False
    instance.process.send_signal(signal.SIGSTOP)
    with load():
        time.sleep(chance.uniform(1, 12))
    instance.process.send_signal(signal.SIGCONT)
    instance.is_up = True


FAULTS = {
    "kill an instance": lambda: crash(chance.sample(INSTANCES, 1), True),
    "kill an instance and restart it at once": lambda: crash(chance.sample(INSTANCES, 1), False),
    "kill two instances and an agent": lambda: crash([*chance.sample(INSTANCES, 2), chance.choice(AGENTS)], True),
    "kill HashiCorp Serf": lambda: crash([HASHICORP], chance.random() < 0.5),
    "restart an instance": lambda: restart(chance.choice(INSTANCES)),
    "freeze an instance": lambda: freeze(chance.choice(INSTANCES)),
}


def run():
    for key in [*KEYS, "manual", "last"]:
        write_without_eviction(key)
    for node in NODES:
        node.bring_up()
    wait_out(disagreement, FAULT_LIMIT)
    end = time.monotonic() + 60 * MINUTES
    faults = []
    while True:
        check_operator()
        # Without a fault, nothing empties the caches, so each eviction must arrive.
        for _ in range(2):
            with load():
                time.sleep(0.7)
            check_entries(QUIET_LIMIT)
        if time.monotonic() >= end:
            return
        faults = faults or chance.sample(list(FAULTS), len(FAULTS))
        say(fault := faults.pop())
        wait_out(lambda: stale(["last"]), QUIET_LIMIT)
        FAULTS[fault]()
        counts["faults"] += 1
        wait_out(disagreement, FAULT_LIMIT)
        wait_out(lambda: stale(["last"]), FAULT_LIMIT)
        check_entries(FAULT_LIMIT)


def main():
    shutil.rmtree(FOLDER, ignore_errors=True)
    os.makedirs(f"{FOLDER}/items")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    try:
        run()
    except Failure as failure:
        say(f"FAILED: {failure}\nThe logs are in {FOLDER}.")
        return 1
    finally:
        kill(*NODES)
        print("".join(f"{name}: {count}\n" for name, count in sorted(counts.items())), end="")
    say("Passed: no stale entry survived, and serf event -wait counted correctly.")
    return 0


sys.exit(main())
