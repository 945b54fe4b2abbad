from agent import call

lines = call("/v1/event/backup?wait=30s", b"logs")
print("event", lines[0]["id"])

# The other lines report progress, so a node can appear more than once. Keep the last line for each node.
nodes = {line["node"]: line for line in lines[1:]}

for name, node in sorted(nodes.items()):
    if node["success"]:
        print(name, "succeeded")
    elif node["state"] == "ended":
        for run in node["results"]:
            if run["failure"]:
                print(name, "failed:", run["failure"], "-", run["output"].strip())
    else:  # for example "down", "waiting" or "no-handler"
        print(name, "has no result:", node["state"])
