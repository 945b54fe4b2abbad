from agent import call

for member in call("/v1/members?status=alive")[0]["members"]:
    print(member["name"], member["addr"], member["tags"])
