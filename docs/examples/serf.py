import functools
import math
import os
import socket
import struct
import threading
import time
import warnings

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


def with_delay(queue, seconds):
    """The name of a delayed job: that of its queue, and a target with no nodes and one reserved tag."""
    name = queue.encode() if isinstance(queue, str) else queue
    tag, value = b"\0wait", b"%d" % math.ceil(seconds * 1000)
    return name + b"\0\xc1\0" + bytes([len(tag)]) + tag + bytes([len(value)]) + value


class QueueNotReady(RuntimeError):
    """The members have yet to confirm a new queue. Nothing was sent, and the connection stays open."""


class Serf:
    """A connection to an agent. Supports one open stream at a time."""

    # Commands whose reply has a body.
    WITH_BODY = {"alarms", "cancel-job", "clear-failed-jobs", "clear-queue", "create-queue", "dashboard",
                 "delete-queue", "drain", "failed-events", "get-coordinate", "handlers", "install-key", "invite",
                 "jobs", "join", "kept", "list-keys", "members", "members-filtered", "once", "once-forget", "publish",
                 "publish-to", "queues", "reload", "remove-key", "repair", "reset-voters", "resume", "retry-jobs",
                 "rotate-keys", "skip-handler", "stats", "upload", "use-key"}

    def __init__(self):
        address = os.environ.get("SERF_RPC_ADDR") or "127.0.0.1:7373"
        if address.startswith("unix://"):
            self.socket = socket.socket(socket.AF_UNIX)
            self.socket.connect(address[len("unix://"):])
        else:
            host, port = address.rsplit(":", 1)
            self.socket = socket.create_connection((host.strip("[]"), int(port)))
        self.file = self.socket.makefile("rb")
        self.lock = threading.RLock()
        self.last = 0
        self.stream = None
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

    def close(self):
        self.file.close()
        self.socket.close()

    def send(self, command, body=None):
        """Sends a command and returns its number. Any thread may use it for a command whose reply has no body."""
        if command in ("event", "publish", "publish-to"):
            # The agent then refuses an event that no node would run without a signature.
            body = {"Checked": True, **body}
            if "Key" in body and not body["Key"]:
                raise ValueError("the key must not be empty")
            if "Key" in body and not self.is_current:
                raise RuntimeError("a key needs an agent of Serf.Native 2.0 or later")
        with self.lock:
            self.last += 1
            request = pack({"Command": command, "Seq": self.last})
            self.socket.sendall(request if body is None else request + pack(body))
            return self.last

    def receive(self):
        """Reads the next header, and keeps the record if it has one."""
        header = unpack(self.read)
        if header["Seq"] == self.stream:
            self.waiting.append(unpack(self.read))
        elif header["Error"] == "no room in work queue yet: it is being created":
            unpack(self.read)
            raise QueueNotReady(header["Error"])
        elif header["Error"]:
            self.close()
            if header["Error"] == "every node would refuse it: it is not signed":
                header["Error"] += ". Open the name with 'serf init -allow-unsigned=NAME', or use 'serf event -sign=KEY'"
            raise RuntimeError(header["Error"])
        elif header.get("Warning"):
            warnings.warn(header["Warning"], stacklevel=2)
        return header["Seq"]

    @functools.cached_property
    def is_native(self):
        return self.call("stats")["runtime"]["version"].startswith("dotnet")

    @functools.cached_property
    def is_current(self):
        return self.is_native and self.call("queues").get("Large", False)

    def send_job(self, queue, payload, key=None, delay=0):
        """Sends a job, and creates its queue. Returns its ID, and whether it is a repeat of a job with this key.

        With a key, it is safe to call this again on a new connection after any error.
        With a delay, the job starts no earlier than so many seconds from now.
        """
        if not 0 <= delay <= 100 * 86400:
            raise ValueError("a delay must be 0 to 100 days, in seconds")
        if delay and not self.is_current:
            raise RuntimeError("a delay needs an agent with Serf.Native 2.0 or later")
        body = {"Name": with_delay(queue, delay) if delay else queue, "Payload": payload, "Job": True}
        while True:
            try:
                reply = self.call("publish", body if key is None else {**body, "Key": key})
                return reply["ID"], reply.get("Repeat", False)
            except QueueNotReady:
                time.sleep(0.02)

    def call(self, command, body=None):
        """Sends a command and returns the body of its reply. After an error, open a new connection."""
        if command == "event" and self.is_native:
            # Only the reply to this command has all warnings.
            self.call("publish", body)
            return None
        number = self.send(command, body)
        while self.receive() != number:
            pass
        reply = unpack(self.read) if command in self.WITH_BODY else None
        if command in ("publish", "publish-to") and reply.get("Warning"):
            warnings.warn(reply["Warning"], stacklevel=2)
        return reply

    def records(self, command, body):
        """Sends a command that opens a stream, and returns an iterator over its records."""
        self.call(command, body)
        self.stream = self.last
        return iter(self.next_record, None)

    def next_record(self):
        while not self.waiting:
            self.receive()
        record = self.waiting.pop(0)
        return None if record.get("Type") == "done" else record
