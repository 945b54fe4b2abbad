"""server.py ADDRESS TEXT PIDFILE: answers HTTP on port 8080 with the text. Goes to the background once it listens."""
import os
import socket
import sys

address, text, pid_file = sys.argv[1:]
listener = socket.create_server((address, 8080))
pid = os.fork()
if pid:
    with open(pid_file, "w") as file:
        file.write(str(pid))
    sys.exit()

os.setsid()
os.closerange(0, 3)
while True:
    try:
        with listener.accept()[0] as client:
            if client.recv(4096):
                client.sendall(f"HTTP/1.0 200 OK\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode())
    except OSError:
        pass  # A health check resets its connection.
