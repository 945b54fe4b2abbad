"""invites.py OLD NEW: each release invites the other, and the nodes that the new one has set up are rolled back."""
import sys
from pathlib import Path

from cluster import Cluster, Failure, Node, Program


def set_up(node: Node, command: str, *arguments: str, token: str = "") -> None:
    node.require(command, f"-dir={node.directory}", f"-node={node.name}", f"-bind={node.address}", *arguments,
                 stdin=token)
    node.start()


def run(cluster: Cluster, old: Program) -> None:
    first, earlier, runner, last = cluster.nodes
    earlier.install(old)
    set_up(first, "init")
    set_up(earlier, "join", "-", token=first.require("invite", "-ephemeral"))
    set_up(runner, "join", "-ephemeral", "-", token=earlier.require("invite"))
    if runner.run("invite", "-ephemeral", f"-rpc-addr=unix://{earlier.directory}/serf.sock").returncode != 1:
        raise Failure("an agent that ignores -ephemeral makes a token")

    token = runner.require("invite")
    for node in first, runner:
        node.stop()
        node.delete_later_settings()
        node.install(old)
        node.start()
    set_up(last, "join", "-", token=token)
    cluster.await_agreement()


def main() -> int:
    old, new = Program(sys.argv[1]), Program(sys.argv[2])
    if not old.is_at_least_118:
        return 0

    root = Path(f"{old.release}-invites").resolve()
    root.mkdir()
    cluster = Cluster(root, 4, new)
    try:
        run(cluster, old)
    except Failure as failure:
        print("  FAILED:", failure)
        return 1
    finally:
        cluster.kill()
    print("  invites work in both directions, and new setups roll back")
    return 0


if __name__ == "__main__":
    sys.exit(main())
