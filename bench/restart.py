"""restart.py PROGRAM DIRECTORY: the memory that a node of an old cluster needs to restart.

If DIRECTORY does not exist, PROGRAM first gives three nodes a long past in it. The measurement uses a copy, so that
several programs can be compared. Exits with 1 if a peak is more than twice the idle memory.
"""
import base64
import json
import os
import random
import re
import shutil
import signal
import socket
import sys
import tempfile
import time
from pathlib import Path

from harness import PlainAgent, kill, run, wait_for

PROGRAM, AGED = Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve()
NODES = {"a": "127.0.79.1", "b": "127.0.79.2", "c": "127.0.79.3"}
KEY = base64.b64encode(bytes(range(32))).decode()
ROUNDS = 10
LIMIT_SECONDS = 120
SETTLE_SECONDS = 45  # An agent returns its garbage to the system within this time.

agents: dict[str, PlainAgent] = {}


def serf(*arguments: str) -> str:
    return agents["a"].run(*arguments)


def start(name: str, address: str, **settings) -> None:
    Path(f"{name}.json").write_text(json.dumps({
        "encrypt_key": KEY, "log_level": "warn", "reconnect_timeout": "1s",
        "retry_join": [one for one in NODES.values() if one != address], "retry_interval": "1s", **settings}))
    agents[name] = PlainAgent(PROGRAM, name, address, Path.cwd(), f"-config-file={name}.json")
    agents[name].launch()


def start_nodes(*names: str) -> None:
    signer = "admin:" + Path("key.pub").read_text().strip()
    for name in names:
        start(name, NODES[name], event_store=name, run_signers=[signer], event_handlers=["user:deploy=true"],
              event_workers=["one:job=sed -u s/.*/ok/"])
    for name in names:
        wait_for(f"{name} has joined", lambda: agents[name].attempt("members").stdout.count("alive") == len(NODES),
                 LIMIT_SECONDS)


def stop(*names: str) -> None:
    for name in names:
        agents.pop(name).end(signal.SIGTERM)


def pack(value) -> bytes:
    if isinstance(value, dict):
        return bytes([0x80 + len(value)]) + b"".join(pack(key) + pack(item) for key, item in value.items())
    if isinstance(value, int):
        return b"\xcf" + value.to_bytes(8, "big")
    return b"\xda" + len(value).to_bytes(2, "big") + value.encode()


def send(names: list[str]) -> None:
    """Sends events over RPC, which is much faster than the command line."""
    with socket.create_connection((NODES["a"], 7373)) as link:
        link.sendall(pack({"Command": "handshake", "Seq": 1}) + pack({"Version": 1}))
        success, replies = link.recv(99), link.makefile("rb")
        for first in range(0, len(names), 100):
            batch = names[first:first + 100]
            link.sendall(b"".join(
                pack({"Command": "event", "Seq": 1}) + pack({"Name": name, "Payload": random.randbytes(100).hex()})
                for name in batch))
            assert replies.read(len(success) * len(batch)) == success * len(batch)


def crash_machines(names: list[str]) -> None:
    for number, name in enumerate(names, 1):
        start(name, f"127.0.80.{number}")
    wait_for("the machines have joined", lambda: serf("members").count("alive") == len(NODES) + len(names),
             LIMIT_SECONDS)
    for name in names:
        kill(agents.pop(name))
        os.remove(f"{name}.json")
        os.remove(f"{name}.log")
    wait_for("the machines have failed", lambda: serf("members").count("alive") == len(NODES), LIMIT_SECONDS)


def age() -> None:
    Path("key.pub").write_text(run(PROGRAM, "keygen", "-sign=key"))
    start_nodes(*NODES)
    for year in range(ROUNDS):
        for number in range(300):
            serf("once", f"key-{year}-{number}", "--", "true")
        for number in range(100):
            serf("run", "-sign=key", "-expect=alive", "--", "echo", str(number))
            Path("file").write_bytes(random.randbytes(20_000))
            serf("event", "-file=file", "-coalesce=false", "deploy")
        send([f"name-{year}-{number}" for number in range(500)] + ["note", "job"] * 10_000)
        wait_for("the jobs are done", lambda: not re.search(r"\d-", serf("queue", "-list", "-limit=1", "job")),
                 LIMIT_SECONDS)
        crash_machines([f"old-{year}-{number}" for number in range(30)])
        print(f"round {year + 1} of {ROUNDS}", flush=True)
    wait_for("the machines are reaped", lambda: "old-" not in serf("members"), LIMIT_SECONDS)
    stop(*NODES)


def mebibytes(name: str, field: str) -> float:
    status = Path(f"/proc/{agents[name].process.pid}/status").read_text()
    return int(re.search(rf"{field}:\s*(\d+)", status)[1]) / 1024


def measure(what: str, *names: str) -> bool:
    start_nodes(*names)
    time.sleep(SETTLE_SECONDS)
    sizes = {name: (mebibytes(name, "VmHWM"), mebibytes(name, "VmRSS")) for name in names}
    for name, (peak, idle) in sizes.items():
        print(f"{what}: {name} has a peak of {peak:.0f} MiB, and {idle:.0f} MiB when idle", flush=True)
    return all(peak <= 2 * idle for peak, idle in sizes.values())


def restart() -> bool:
    holds = measure("all nodes start", *NODES)

    # Nodes that have been running have recent events in memory, and can send them in a join.
    crash_machines(["old"])
    send(["note"] * 30_000)
    time.sleep(5)
    stop("c")
    return measure("one node restarts", "c") and holds


with tempfile.TemporaryDirectory() as work:
    try:
        os.chdir(work)
        if AGED.exists():
            shutil.copytree(AGED, work, dirs_exist_ok=True)
        else:
            age()
            shutil.copytree(work, AGED)
        sys.exit(0 if restart() else 1)
    finally:
        kill(*agents.values())
