"""recorded.py CLIENT...: tests a client on a machine without Linux, against the recorded replies of an agent.

The client signs with the ssh agent of this machine, which must run, and starts its ssh.
With RECORD=HOST:PORT, the replies come from that agent, which must be named web1, and are recorded anew.
"""
import json
import os
import socket
import socketserver
import subprocess
import sys
import tempfile
import threading
from pathlib import Path

TESTS = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TESTS / "Serf.Blackbox.Tests/Clients"))
from serf_rpc import pack, unpack

RECORDING = Path(__file__).with_name("recorded.json")
SOURCE = os.environ.get("RECORD")

# The bytes of each command's reply after its header, in hexadecimal.
replies: dict[str, str] = {} if SOURCE else json.loads(RECORDING.read_text())
requests: list[dict] = []


class RecordedAgent(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        try:
            while self.rfile.peek(1):
                self.answer()
        except ConnectionError:
            pass

    def answer(self) -> None:
        request = bytearray()

        def read(size: int) -> bytes:
            request.extend(part := self.rfile.read(size))
            return part

        header = unpack(read)
        command = header["Command"]
        if command not in ["members", "stats"]:
            requests.append(unpack(read))
        if SOURCE and command not in replies:
            replies[command] = record(command, bytes(request))
        error = "" if command in replies else f"{command} was not recorded"
        self.wfile.write(pack({"Seq": header["Seq"], "Error": error}) + bytes.fromhex(replies.get(command, "")))


def record(command: str, request: bytes) -> str:
    host, port = SOURCE.split(":")
    with socket.create_connection((host, int(port))) as agent, agent.makefile("rb") as stream:
        if command != "handshake":
            agent.sendall(pack({"Command": "handshake", "Seq": 0}) + pack({"Version": 1}))
            unpack(stream.read)
        agent.sendall(request)
        assert unpack(stream.read)["Error"] == ""
        agent.shutdown(socket.SHUT_WR)
        return stream.read().hex()


def expect(status: int, text: str, *words: object) -> str:
    result = subprocess.run(
        [str(word) for word in words], stdin=subprocess.DEVNULL, capture_output=True, encoding="utf-8", timeout=120)
    if result.returncode != status or text not in result.stdout + result.stderr:
        sys.exit(f"FAILED: {result.args} must exit with {status} and print {text!r}. "
                 f"It exits with {result.returncode}:\n{result.stdout}{result.stderr}")
    return result.stdout


def main(*client: str) -> None:
    agent = socketserver.ThreadingTCPServer(("127.0.0.1", 0), RecordedAgent)
    agent.daemon_threads = True
    threading.Thread(target=agent.serve_forever, daemon=True).start()
    os.environ["SERF_RPC_ADDR"] = f"127.0.0.1:{agent.server_address[1]}"
    expect(0, "web1", *client, "members")

    with tempfile.TemporaryDirectory() as folder:
        key = Path(folder, "key")
        expect(0, "", "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key)
        sign = [*client, "event", f"-sign={key}.pub", "deploy", "v1"]
        expect(1, "ssh-add", *sign)
        expect(0, "", "ssh-add", key)
        try:
            # The client verifies the signature of the ssh agent before it sends it.
            expect(0, "", *sign)
        finally:
            expect(0, "", "ssh-add", "-d", key)
        expect(0, "", *client, "keygen", f"-sign={folder}/own.key")
        expect(0, "", *client, "event", f"-sign={folder}/own.key", "deploy", "v2")

    # The signature follows the name.
    signed = [request for request in requests if request.get("Name", "").startswith("deploy\0")]
    if len(signed) != 2:
        sys.exit(f"FAILED: the agent must get two signed events, and has got {requests}")

    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        address = f"ssh://127.0.0.1:{closed.getsockname()[1]}"
        expect(1, f"dial {address}: ssh: connect to host", *client, "members", f"-rpc-addr={address}")

    if SOURCE:
        RECORDING.write_text(json.dumps(replies, indent=2) + "\n")
    print("the client signs with the ssh agent and with a key file, talks to the recorded agent, and starts ssh")


if __name__ == "__main__":
    main(*sys.argv[1:])
