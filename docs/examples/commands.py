import json
import subprocess

def serf(command, *arguments):
    return json.loads(subprocess.check_output(["serf", command, "-format=json", *arguments]))

# "members" is null if no member matches.
for member in serf("members", "-status=alive")["members"] or []:
    print(member["name"], member["addr"])

print(serf("query", "-node=web1", "load")["Responses"])
