"""Limits the rate of a host's link and delays it, in both directions."""
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from harness import attempt, wait_for
from network import Host, Namespace

IN_FLIGHT_PACKETS = 30_000  # Only the rate limit may drop packets, not the delay.


@cache
def has_netem() -> bool:
    result = attempt("unshare", "--net", "tc", "qdisc", "add", "dev", "lo", "root", "netem", "delay", "1ms")
    return result.returncode == 0


@dataclass(frozen=True)
class Link:
    kilobits: int  # 0 means no limit.
    round_trip_ms: int

    def __str__(self) -> str:
        rate = f"{self.kilobits}kbit" if self.kilobits % 1000 else f"{self.kilobits // 1000}mbit"
        return f"{rate}/{self.round_trip_ms}ms" if self.kilobits else f"{self.round_trip_ms}ms"

    @property
    def bytes_per_second(self) -> int:
        return self.kilobits * 1000 // 8

    @property
    def tools(self) -> tuple[str, ...]:
        return ("vde_switch", "wirefilter") if self.round_trip_ms and not has_netem() else ()


def shape(switch: Namespace, host: Host, link: Link, directory: Path) -> None:
    """Puts segments between the hub and one host of a network.

    The queues are not on the host's own interface, where they would slow its sockets down instead of dropping.
    """
    bridge = "hub"
    if link.kilobits:
        burst = max(8192, link.bytes_per_second // 100)  # Keeps the rate up when a timer is 10 ms late.
        bridge = _qdisc_segment(switch, bridge, "thin", f"tbf rate {link.kilobits}kbit burst {burst} latency 200ms")
    if delay := link.round_trip_ms // 2:
        if has_netem():
            bridge = _qdisc_segment(switch, bridge, "far", f"netem delay {delay}ms limit {IN_FLIGHT_PACKETS}")
        else:
            bridge = _wirefilter_segment(switch, bridge, "far", delay, directory)
    switch.ip(f"link set {host.port} master {bridge}")


def _qdisc_segment(switch: Namespace, bridge: str, name: str, qdisc: str) -> str:
    switch.ip(f"link add {name}0 type veth peer name {name}1")
    for end in f"{name}0", f"{name}1":
        switch.run("tc", "qdisc", "add", "dev", end, "root", *qdisc.split())
    _attach(switch, bridge, name)
    return name


def _wirefilter_segment(switch: Namespace, bridge: str, name: str, delay_ms: int, directory: Path) -> str:
    for end in f"{name}0", f"{name}1":
        switch.ip(f"tuntap add {end} mode tap", f"link set {end} txqueuelen {IN_FLIGHT_PACKETS}")
    _attach(switch, bridge, name)
    wire, log = directory / "wire", directory / "wire.log"
    switch.spawn("vde_switch", "--hub", "--tap", f"{name}1", "--sock", str(wire), log=log)
    wait_for("vde_switch listens", (wire / "ctl").exists, 10)
    switch.spawn("wirefilter", "-v", f"{wire}:tap://{name}0", "-d", str(delay_ms), log=log)
    wait_for("wirefilter forwards", lambda: "state forwarding" in switch.run("ip", "-d", "link", "show", f"{name}0"),
             10)
    return name


def _attach(switch: Namespace, bridge: str, name: str) -> None:
    switch.ip(f"link add {name} up type bridge", f"link set {name}0 master {bridge} up",
              f"link set {name}1 master {name} up")
