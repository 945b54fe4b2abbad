from serf import Serf

agent = Serf()
for member in agent.call("members")["Members"]:
    print(member["Name"], member["Status"])

agent.call("event", {"Name": "backup", "Payload": b"photos"})

for record in agent.records("query", {"Name": "load"}):
    print(record["From"], record["Payload"])
