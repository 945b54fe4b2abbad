from serf import Serf

agent = Serf()
for member in agent.call("members")["Members"]:
    print(member["Name"], member["Status"], member["Tags"])

agent.call("event", {"Name": "config", "Payload": b"v1", "Coalesce": False})

for record in agent.records("query", {"Name": "load", "RequestAck": True}):
    print(record["Type"], record["From"], record["Payload"])
