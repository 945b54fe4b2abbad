"""scenario.py PROGRAM [TEST...]: tests the image, the Compose file and the manifests of dist. Start it with run.sh."""
import socket
import sys
import threading
import time

import compose_tests
import image_tests
import kubernetes_tests
import memory_tests
from engine import ROOT, attempt, podman, run
from harness import Failure

MODULES = image_tests, memory_tests, compose_tests, kubernetes_tests
TESTS = {test.__name__: test for module in MODULES for test in module.TESTS}


def deny_names() -> None:
    """The name server behind podman's own: no other name exists."""
    with socket.socket(type=socket.SOCK_DGRAM) as port:
        port.bind(("192.0.2.53", 53))
        while True:
            query, sender = port.recvfrom(4096)
            port.sendto(query[:2] + b"\x81\x83" + query[4:], sender)


def passes(name: str) -> bool:
    print(name)
    start = time.monotonic()
    try:
        podman("network", "create", "test")
        TESTS[name]()
        print(f"  passed in {time.monotonic() - start:.0f} s")
        return True
    except Failure as failure:
        print("  FAILED:", failure)
        for container in podman("ps", "-a", "--format={{.Names}}").split():
            log = attempt("podman", "logs", "--tail=15", container)
            print(f"--- {container}\n{log.stdout}{log.stderr}", end="")
        return False
    finally:
        podman("pod", "rm", "-af", "-t", "0")
        podman("rm", "-af", "-t", "0")
        podman("volume", "prune", "-f")
        podman("network", "prune", "-f")


def main(program: str, *names: str) -> int:
    if not TESTS.keys() >= set(names):
        sys.exit("The tests are: " + " ".join(TESTS))
    threading.Thread(target=deny_names, daemon=True).start()
    run("env", "ENGINE=podman", "sh", ROOT / "build/image.sh", program)
    failed = [name for name in names or TESTS if not passes(name)]
    print("Failed: " + " ".join(failed) if failed else "All passed")
    return 1 if failed else 0


sys.exit(main(*sys.argv[1:]))
