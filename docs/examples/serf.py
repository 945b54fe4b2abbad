import os
import socket
import struct

# The size in bytes of the length field that follows each of these type codes.
LENGTHS = {0xC4: 1, 0xC5: 2, 0xC6: 4, 0xD9: 1, 0xDA: 2, 0xDB: 4, 0xDC: 2, 0xDD: 4, 0xDE: 2, 0xDF: 4}


def pack(value):
    """Encodes a value as MessagePack."""
    if value is None:
        return b"\xc0"
    if isinstance(value, bool):
        return b"\xc3" if value else b"\xc2"
    if isinstance(value, int):
        return b"\xd3" + struct.pack(">q", value)
    if isinstance(value, str):
        text = value.encode()
        return b"\xdb" + struct.pack(">I", len(text)) + text
    if isinstance(value, bytes):
        return b"\xc6" + struct.pack(">I", len(value)) + value
    if isinstance(value, dict):
        pairs = b"".join(pack(key) + pack(item) for key, item in value.items())
        return b"\xdf" + struct.pack(">I", len(value)) + pairs
    return b"\xdd" + struct.pack(">I", len(value)) + b"".join(map(pack, value))


def unpack(read):
    """Decodes the next value; read(n) returns the next n bytes."""
    code = read(1)[0]
    if code < 0x80:
        return code
    if code < 0x90:
        return {unpack(read): unpack(read) for _ in range(code & 15)}
    if code < 0xA0:
        return [unpack(read) for _ in range(code & 15)]
    if code < 0xC0:
        return read(code & 31).decode(errors="replace")
    if code < 0xC4:
        return {0xC0: None, 0xC2: False, 0xC3: True}[code]
    if code > 0xDF:
        return code - 256
    if 0xCA <= code <= 0xD3:
        form = ">" + "fdBHIQbhiq"[code - 0xCA]
        return struct.unpack(form, read(struct.calcsize(form)))[0]
    length = int.from_bytes(read(LENGTHS[code]), "big")
    if code <= 0xC6:
        return read(length)
    if code <= 0xDB:
        return read(length).decode(errors="replace")
    if code <= 0xDD:
        return [unpack(read) for _ in range(length)]
    return {unpack(read): unpack(read) for _ in range(length)}


class Serf:
    """A connection to an agent. Supports one open stream at a time."""

    # Commands whose reply has a body.
    WITH_BODY = {"get-coordinate", "install-key", "join", "list-keys", "members", "members-filtered",
                 "remove-key", "stats", "use-key"}

    def __init__(self):
        address = os.environ.get("SERF_RPC_ADDR") or "127.0.0.1:7373"
        if address.startswith("unix://"):
            self.socket = socket.socket(socket.AF_UNIX)
            self.socket.connect(address[len("unix://"):])
        else:
            host, port = address.rsplit(":", 1)
            self.socket = socket.create_connection((host.strip("[]"), int(port)))
        self.file = self.socket.makefile("rb")
        self.last = 0
        self.waiting = []
        self.call("handshake", {"Version": 1})
        token = os.environ.get("SERF_RPC_AUTH")
        if not token and os.environ.get("SERF_RPC_AUTH_FILE"):
            with open(os.environ["SERF_RPC_AUTH_FILE"]) as file:
                token = file.read().strip()
        if token:
            self.call("auth", {"AuthKey": token})

    def read(self, size):
        data = self.file.read(size)
        if len(data) < size:
            raise ConnectionError("the agent closed the connection")
        return data

    def call(self, command, body=None):
        """Sends a command and returns the body of its reply. After an error, open a new connection."""
        self.last += 1
        request = pack({"Command": command, "Seq": self.last})
        self.socket.sendall(request if body is None else request + pack(body))
        reply = unpack(self.read)
        while reply["Seq"] != self.last:
            self.waiting.append(unpack(self.read))
            reply = unpack(self.read)
        if reply["Error"]:
            self.socket.close()
            raise RuntimeError(reply["Error"])
        return unpack(self.read) if command in self.WITH_BODY else None

    def records(self, command, body):
        """Sends a command that opens a stream, and yields its records."""
        self.call(command, body)
        while True:
            if not self.waiting:
                unpack(self.read)
                self.waiting.append(unpack(self.read))
            record = self.waiting.pop(0)
            if record.get("Type") == "done":
                return
            yield record
