"""Hosts in network namespaces on one bridge, their processes and counters, and partitions."""
import os
import signal
import subprocess
from contextlib import ExitStack
from pathlib import Path

from harness import run, wait_for


class Namespace:
    def __init__(self, cleanup: ExitStack) -> None:
        self._cleanup = cleanup
        self.pid = self._spawn(["unshare", "--net", "sleep", "infinity"], Path(os.devnull)).pid
        self.enter = ["nsenter", f"--target={self.pid}", "--net"]
        wait_for("a namespace exists", lambda: not os.path.samefile(f"/proc/{self.pid}/ns/net", "/proc/self/ns/net"),
                 interval=0.005)

    def run(self, *words: str, stdin: str = "", seconds: float = 60) -> str:
        return run(*self.enter, *words, stdin=stdin, seconds=seconds)

    def ip(self, *commands: str) -> None:
        self.run("ip", "-batch", "-", stdin="\n".join(commands) + "\n")

    def spawn(self, *words: str, log: Path) -> subprocess.Popen[bytes]:
        return self._spawn([*self.enter, *words], log)

    def _spawn(self, words: list[str], log: Path) -> subprocess.Popen[bytes]:
        with log.open("ab") as output:
            # The VDE tools exit at the end of their input, so it stays open.
            process = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=output, stderr=output,
                                       start_new_session=True)
        self._cleanup.callback(_kill, process)
        return process


def _kill(process: subprocess.Popen[bytes]) -> None:
    with process:
        if process.poll() is None:
            os.killpg(process.pid, signal.SIGKILL)


class Host(Namespace):
    def __init__(self, cleanup: ExitStack, switch: Namespace, number: int) -> None:
        super().__init__(cleanup)
        self.address, self.port = f"10.0.0.{number}", f"port{number}"
        switch.ip(f"link add {self.port} type veth peer name eth0 netns {self.pid}",
                  f"link set {self.port} master hub up")
        self.ip("link set lo up", f"addr add {self.address}/24 dev eth0", "link set eth0 up")

    def received_bytes(self) -> int:
        return self._interface_counters()[0]

    def sent_bytes(self) -> int:
        return self._interface_counters()[8]

    def tcp_connections(self) -> int:
        return self._counter("Tcp:", "ActiveOpens")

    def udp_packets(self) -> int:
        return self._counter("Udp:", "OutDatagrams")

    def _interface_counters(self) -> list[int]:
        line = Path(f"/proc/{self.pid}/net/dev").read_text().split("eth0:")[1].splitlines()[0]
        return [int(word) for word in line.split()]

    def _counter(self, protocol: str, name: str) -> int:
        lines = Path(f"/proc/{self.pid}/net/snmp").read_text().splitlines()
        names, values = (line.split() for line in lines if line.startswith(protocol))
        return int(values[names.index(name)])


class Network:
    """The bridge has a namespace of its own, so that several networks can exist side by side."""

    def __init__(self, cleanup: ExitStack) -> None:
        self._cleanup = cleanup
        self.hosts: list[Host] = []
        self.switch = Namespace(cleanup)
        self.switch.ip("link add hub up type bridge")

    def add_host(self) -> Host:
        self.hosts.append(Host(self._cleanup, self.switch, len(self.hosts) + 1))
        return self.hosts[-1]

    def tcp_connections(self) -> int:
        return sum(host.tcp_connections() for host in self.hosts)

    def udp_packets(self) -> int:
        return sum(host.udp_packets() for host in self.hosts)

    def cut_in_half(self) -> None:
        first_of_second_half = self.hosts[len(self.hosts) // 2].address
        self.drop(f"ip saddr < {first_of_second_half} ip daddr >= {first_of_second_half}",
                  f"ip daddr < {first_of_second_half} ip saddr >= {first_of_second_half}")

    def drop(self, *matches: str) -> None:
        """Drops the packets that match one of these expressions of nftables."""
        rules = "\n".join(f"{match} drop" for match in matches)
        self.switch.run("nft", "-f", "-", stdin=f"""
            table bridge cut {{
                chain rules {{
                    type filter hook forward priority 0
                    {rules}
                }}
            }}
            """)

    def heal(self) -> None:
        self.switch.run("nft", "delete table bridge cut")
