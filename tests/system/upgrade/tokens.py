"""tokens.py OLD NEW: containers join through either release, and those of the new one and its HTTP port roll back."""
import json
import sys
from pathlib import Path

from cluster import Cluster, Node, Program
from harness import Failure, kill, request, wait_for

HTTP_PORT = 7374


def start_container(node: Node, inviter: Node) -> None:
    node.directory.mkdir(mode=0o700)
    (node.directory / "serf.json").write_text(json.dumps({
        "node_name": node.name,
        "bind": node.host,
        "rpc_addr": node.rpc_address,
        "snapshot_path": f"{node.directory}/snapshot",
        "event_store": f"{node.directory}/events",
        "leave_on_terminate": True,
        "rejoin_after_leave": True,
        "join_no_signers": False,
        "join_token": inviter.run("invite").strip(),
    }))
    node.start()


def expect_signers(node: Node, names: list[str]) -> None:
    found = sorted(json.loads(node.run("info", "-format=json")).get("signers", {}))
    if found != names:
        raise Failure(f"{node} has signers for {found}, and not for {names}")


def run(cluster: Cluster, old: Program) -> None:
    server, through_new, earlier, through_old = cluster.nodes
    key = server.run("keygen", f"-sign={cluster.root}/anna").strip()
    server.init(f"-signer=anna:{key}", "-allow-unsigned=mail", f"-http-addr={server.host}:{HTTP_PORT}")
    (server.directory / "signers.json").write_text(json.dumps({"signers": {"*": [f"anna:{key}"]}}))
    server.start()

    start_container(through_new, server)
    earlier.install(old)
    start_container(earlier, server)
    start_container(through_old, earlier)
    cluster.await_agreement()
    for node in through_new, earlier, through_old:
        expect_signers(node, ["*", "mail"])

    # A container that has joined with the earlier release keeps its signers.
    earlier.stop()
    earlier.install(server.program)
    earlier.start()
    cluster.await_agreement()
    expect_signers(earlier, ["*", "mail"])
    server.run("run", f"-sign={cluster.root}/anna", f"-node={earlier.name}", "true")

    for node in server, through_new, through_old:
        node.stop()
        node.install(old)
        node.start()
    cluster.await_agreement()
    wait_for("the HTTP port answers", lambda: request(server.host, HTTP_PORT, "GET", "/readyz", seconds=10)[0] == 200)


def main() -> int:
    old, new = Program(sys.argv[1]), Program(sys.argv[2])
    root = Path(f"{old.release}-tokens").resolve()
    root.mkdir()
    cluster = Cluster(root, 4, new)
    try:
        run(cluster, old)
    except Failure as failure:
        print("  FAILED:", failure)
        return 1
    finally:
        kill(*cluster.nodes)
    print("  containers join through both releases, and roll back with the HTTP port")
    return 0


if __name__ == "__main__":
    sys.exit(main())
