import json
import time
from http.client import HTTPException
from urllib.error import HTTPError
from urllib.request import Request, urlopen
from agent import HEADERS, URL

headers = dict(HEADERS)
while True:
    try:
        # The agent sends a keep-alive line every 15 seconds.
        with urlopen(Request(URL + "/v1/events?type=user", headers=headers), timeout=60) as stream:
            print("connected", flush=True)
            for line in stream:
                field, _, value = line.decode().strip().partition(": ")
                if field == "id":
                    headers["Last-Event-ID"] = value
                elif field == "data":
                    event = json.loads(value)
                    if "refused" in event:  # It lacks a valid signature. Never act on it.
                        print("refused:", event["refused"], flush=True)
                    elif event["event"] == "user":
                        print(event["name"], event.get("payload", "(binary)"), flush=True)
                    elif event["event"] == "gap":
                        print("some events were lost", flush=True)
    except HTTPError as error:
        raise SystemExit(f"rejected: {error.read().decode()}")
    except (OSError, HTTPException) as error:
        print("disconnected:", error, flush=True)
    time.sleep(1)
