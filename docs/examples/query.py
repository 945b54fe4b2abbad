from agent import call

for line in call("/v1/query/load", b""):  # an empty body, because this must be a POST
    if line["kind"] == "response":
        print(line["node"], "has load", line.get("payload", "(binary)").strip())
    elif line["kind"] != "done":
        print(line["node"], "did not respond:", line["kind"], line.get("detail", ""))
