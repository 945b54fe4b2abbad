from serf import Serf

agent = Serf()
for member in agent.call("members")["Members"]:
    print(member["Name"], member["Status"])

agent.call("event", {"Name": "deploy", "Payload": b"v1.2.5"})

for record in agent.records("query", {"Name": "load"}):
    print(record["From"], record["Payload"])
