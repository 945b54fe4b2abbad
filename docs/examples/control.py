import json
import os
from urllib.request import Request, urlopen

ALPHA, BETA, GAMMA = (f"http://127.0.0.{number}:7374/v1/" for number in (2, 3, 4))

def call(url, body=None, headers={}):  # POST if there is a body; returns one object per line
    with urlopen(Request(url, body, headers)) as response:
        return [json.loads(line) for line in response]

def await_members(query, count):
    found = call(f"{ALPHA}members?{query}&version=0")[0]
    while len(found["members"]) != count:
        found = call(f"{ALPHA}members?{query}&wait=30s&version={found['version']}")[0]
    print(query, [member["name"] for member in found["members"]])

for node, role in (ALPHA, "web"), (BETA, "web"), (GAMMA, "db"):
    call(f"{node}tags?set=role={role}", b"")
call(ALPHA + "join?address=127.0.0.3&address=127.0.0.4", b"")
await_members("tag=role=web", 2)

print(call(ALPHA + "event/backup?wait=30s", b"logs")[-1])
for line in call(ALPHA + "query/system?tag=role=db", b""):
    print(line)

call(GAMMA + "leave", b"")
await_members("status=left", 1)
token = {"Authorization": "Bearer " + os.environ["TOKEN"]}  # The keys always need it.
print(call(ALPHA + "keys/rotate", b"", token)[0]["steps"][-1])
call(BETA + "leave", b"")
call(ALPHA + "leave", b"")
