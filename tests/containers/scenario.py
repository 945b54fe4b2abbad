"""scenario.py PROGRAM [TEST...]: tests the image, the Compose file and the manifests of dist. Start it with run.sh."""
import sys
import time

import compose_tests
import image_tests
import kubernetes_tests
from engine import ROOT, Failure, attempt, podman, run

TESTS = {test.__name__: test for module in (image_tests, compose_tests, kubernetes_tests) for test in module.TESTS}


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
    run("env", "ENGINE=podman", "sh", ROOT / "build/image.sh", program)
    failed = [name for name in names or TESTS if not passes(name)]
    print("Failed: " + " ".join(failed) if failed else "All passed")
    return 1 if failed else 0


sys.exit(main(*sys.argv[1:]))
