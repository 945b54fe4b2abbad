"""A worker that records each job with its version, user and password. The job `slow` waits for the file log/go."""
import json
import os
import pathlib
import pwd
import sys
import time

VERSION_FILE = pathlib.Path("version").absolute()
VERSION = VERSION_FILE.read_text().strip()
if VERSION == "broken":
    sys.exit("the worker cannot start")

for line in sys.stdin:
    payload = json.loads(line)["payload"]
    if payload == "slow":
        pathlib.Path("log/begun").touch()
        while not os.path.exists("log/go"):
            time.sleep(0.1)
    version = VERSION if VERSION_FILE.read_text().strip() == VERSION else "mixed"
    with open("log/jobs", "a") as log:
        print(payload, version, pwd.getpwuid(os.getuid()).pw_name, os.environ["PASSWORD"], file=log)
    print("ok", flush=True)
