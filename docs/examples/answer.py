from serf import Serf

agent = Serf()
for record in agent.records("stream", {"Type": "member-join,member-failed,user:config,query:version"}):
    if record["Event"] == "query":
        agent.call("respond", {"ID": record["ID"], "Payload": b"1.4"})
    elif record["Event"] == "user":
        print("event", record["Name"], record["Payload"], flush=True)
    else:
        print(record["Event"], *[member["Name"] for member in record["Members"]], flush=True)
