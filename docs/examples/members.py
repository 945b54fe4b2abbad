#!/usr/bin/env python3
import os
import sys

for line in sys.stdin:
    name, address, role, tags = line.rstrip("\n").split("\t")
    with open("members.log", "a") as log:
        print(os.environ["SERF_EVENT"], name, address, role or "no role", file=log)
