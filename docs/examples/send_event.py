from agent import call

sent, *nodes, verdict = call("/v1/event/backup?wait=30s", b"logs")
print("event", sent["id"], "has succeeded" if verdict["success"] else "has not succeeded")

for node in nodes:
    name = node["node"]
    if node["success"]:
        print(name, "succeeded")
    elif node["state"] == "ended":
        for run in node["results"]:
            if run["failure"]:
                print(name, "failed:", run["failure"], "-", run["output"].strip())
    else:  # for example "down", "waiting" or "no-handler"
        print(name, "has no result:", node["state"])
