"""The baseline: one plain TCP download."""
import os
import random
import sys
from pathlib import Path

from harness import attempt, wait_for
from network import Host


def random_file(directory: Path, size: int) -> Path:
    file = directory / "www" / "file"
    file.parent.mkdir()
    file.write_bytes(random.randbytes(size))
    return file


def curl_seconds(server: Host, client: Host, file: Path) -> float:
    def curl(name: str) -> list[str]:
        return ["curl", "--noproxy", "*", "-fsS", "-o", os.devnull, "-w", "%{time_total}",
                f"http://{server.address}:8000/{name}"]

    server.spawn(sys.executable, "-m", "http.server", "-d", str(file.parent), "-b", server.address, "8000",
                 log=file.parent.with_suffix(".log"))
    wait_for("the web server answers", lambda: attempt(*client.enter, *curl("")).returncode == 0, 20)
    seconds = float(client.run(*curl(file.name)))
    # The agents' connections must not start with what the kernel has learned from this one.
    for host in server, client:
        host.ip("tcp_metrics flush all")
    return seconds
