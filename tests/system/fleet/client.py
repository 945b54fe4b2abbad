"""client.py HOST:PORT...: sends requests to each address until the file "stop" exists.

Prints the number of requests, the number of failed ones, and the most addresses whose latest request had failed.
"""
import http.client
import os
import sys
import threading
import time

lock = threading.Lock()
results: list[bool] = []
down: set[str] = set()
down_counts = [0]


def succeeds(address: str, method: str) -> bool:
    connection = http.client.HTTPConnection(address, timeout=5)
    try:
        connection.request(method, "/")
        response = connection.getresponse()
        response.read()
        return response.status == 200
    except (OSError, http.client.HTTPException):
        return False
    finally:
        connection.close()


def send(address: str, method: str) -> None:
    while not os.path.exists("stop"):
        is_success = succeeds(address, method)
        with lock:
            results.append(is_success)
            (down.discard if is_success else down.add)(address)
            down_counts.append(len(down))
        time.sleep(0.05)


threads = [threading.Thread(target=send, args=(one, method)) for one in sys.argv[1:] for method in ("GET", "POST")]
for thread in threads:
    thread.start()
for thread in threads:
    thread.join()
print(len(results), results.count(False), max(down_counts))
