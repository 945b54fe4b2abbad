"""Sends numbered events, and records the order in which a node runs them."""
import base64
import json
import random
import shlex
import socket
import time
from pathlib import Path

from cluster import Node
from harness import Failure

PAYLOAD_BYTES = 440
BATCH = 100
EVENTS_PER_SECOND = 17_000  # Beyond the default gossip_peer_rate, the agent soon refuses events.


def send(agent: Node, name: str, count: int) -> None:
    """Uses RPC, which is much faster than the command line."""
    with socket.socket(socket.AF_UNIX) as rpc, rpc.makefile("rb") as replies:
        rpc.settimeout(60)
        rpc.connect(str(agent.socket))
        rpc.sendall(_pack(Command=b"handshake", Seq=1) + _pack(Version=1))
        success = rpc.recv(99)
        head = _pack(Command=b"event", Seq=1)
        start = time.monotonic()
        for first in range(0, count, BATCH):
            time.sleep(max(0, start + first / EVENTS_PER_SECOND - time.monotonic()))
            numbers = range(first, min(first + BATCH, count))
            rpc.sendall(b"".join(head + _pack(Name=name.encode(), Payload=_payload(number)) for number in numbers))
            if (answer := replies.read(len(success) * len(numbers))) != success * len(numbers):
                raise Failure(f"{agent.name} refused an event: {answer.replace(success, b'')[:200]!r}")


def _payload(number: int) -> bytes:
    # 0xFF is never valid UTF-8, so a worker always gets the field payload_base64.
    return number.to_bytes(4, "big") + b"\xff" + random.randbytes(PAYLOAD_BYTES - 5)


def _pack(**fields: bytes | int) -> bytes:
    def item(value: bytes | int) -> bytes:
        return bytes([value]) if isinstance(value, int) else b"\xda" + len(value).to_bytes(2, "big") + value

    return bytes([0x80 + len(fields)]) + b"".join(item(key.encode()) + item(value) for key, value in fields.items())


class Ledger:
    def __init__(self, directory: Path) -> None:
        self._file = directory / "ledger"
        self._file.touch()
        self._offset = 0
        self._numbers: list[int] = []
        # A shell loop or `sed -u` reads byte by byte, and would be slower than the link.
        self.worker = f"tee -a {shlex.quote(str(self._file))} | stdbuf -oL sed cok"

    def numbers(self) -> list[int]:
        with self._file.open("rb") as file:
            file.seek(self._offset)
            for line in file.read().split(b"\n")[:-1]:
                self._offset += len(line) + 1
                self._numbers.append(int.from_bytes(base64.b64decode(json.loads(line)["payload_base64"])[:4], "big"))
        return self._numbers

    def distinct(self) -> int:
        return len(set(self.numbers()))
