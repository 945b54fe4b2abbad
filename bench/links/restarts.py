"""What a node downloads at a restart when it has missed nothing."""
from cluster import Cluster
from events import PAYLOAD_BYTES, send
from harness import kill, pause, wait_for
from report import Result

EVENTS = 7000
GOAL_KILOBYTES = 100
SETTLE_SECONDS = 33  # Gossip and the repair of gaps have ended by then.
SETTINGS = {"reconnect_timeout": "1s"}  # Stands for the day after which a dead machine is reaped.


def restart(cluster: Cluster, events_before_join: int) -> list[Result]:
    # A machine that died long ago is a reason for the others to offer old events.
    sender, _, _, dead = (cluster.start(**SETTINGS) for _ in range(4))
    if events_before_join:
        send(sender, "note", events_before_join)
        pause(3)  # Otherwise gossip would still bring them to the new node.
    node = cluster.start(**SETTINGS)
    cluster.wait_until_whole()
    kill(dead)
    cluster.agents.remove(dead)
    wait_for("the dead machine is reaped", lambda: dead.name not in sender.run("members"), interval=0.5)
    send(sender, "note", EVENTS)
    pause(SETTLE_SECONDS)

    node.stop()
    before = node.machine.received_bytes()
    node.start()
    cluster.wait_until_whole()
    pause(5)
    kilobytes = (node.machine.received_bytes() - before) / 1000
    return [Result("download", f"{kilobytes:,.0f} kB", f"{GOAL_KILOBYTES} kB", kilobytes <= GOAL_KILOBYTES,
                   f"the node has {EVENTS * PAYLOAD_BYTES // 1000:,} kB of events")]
