#!/usr/bin/env python3
import os
import sys
import time

payload = sys.stdin.read().strip()
if os.fork() == 0:
    os.setsid()
    nowhere = os.open(os.devnull, os.O_RDWR)
    for stream in (0, 1, 2):
        os.dup2(nowhere, stream)
    time.sleep(5)                           # the long work
    with open("work.log", "a") as log:
        print(payload, "is done", file=log)
