"""invites.py OLD NEW: each release invites the other, and the nodes that the new one has set up are rolled back."""
import sys
from pathlib import Path

from cluster import Cluster, Program
from harness import Failure, kill


def run(cluster: Cluster, old: Program) -> None:
    first, earlier, runner, last = cluster.nodes
    earlier.install(old)
    first.init()
    first.start()
    earlier.join(first.run("invite", "-ephemeral"))
    earlier.start()
    runner.join(earlier.run("invite"), "-ephemeral")
    runner.start()
    runner.run("invite", "-ephemeral", f"-rpc-addr={earlier.rpc_address}")

    token = runner.run("invite")
    for node in first, runner:
        node.stop()
        node.install(old)
        node.start()
    last.join(token)
    last.start()
    cluster.await_agreement()


def main() -> int:
    old, new = Program(sys.argv[1]), Program(sys.argv[2])
    root = Path(f"{old.release}-invites").resolve()
    root.mkdir()
    cluster = Cluster(root, 4, new)
    try:
        run(cluster, old)
    except Failure as failure:
        print("  FAILED:", failure)
        return 1
    finally:
        kill(*cluster.nodes)
    print("  invites work in both directions, and new setups roll back")
    return 0


if __name__ == "__main__":
    sys.exit(main())
