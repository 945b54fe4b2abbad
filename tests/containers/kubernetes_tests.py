"""dist/kubernetes: the pods run under podman, and an API server validates the manifests."""
import base64
import copy
import json
import os

import yaml

from engine import KEY, ROOT, WORK, attempt, check, deploy, inspect, join_times, members, podman, run, server, wait_for

MANIFESTS = ROOT / "dist/kubernetes"
OBJECTS = {item["kind"]: item for file in MANIFESTS.glob("*.yaml") for item in yaml.safe_load_all(file.read_text())}


def pod_of(kind: str, name: str) -> dict:
    """The pod that the controller of a StatefulSet or Deployment creates."""
    spec = copy.deepcopy(OBJECTS[kind]["spec"])
    pod = {"apiVersion": "v1", "kind": "Pod", **spec["template"]}
    pod["metadata"]["name"] = name
    for claim in (template["metadata"]["name"] for template in spec.get("volumeClaimTemplates", [])):
        pod["spec"]["volumes"].append({"name": claim, "persistentVolumeClaim": {"claimName": f"{claim}-{name}"}})
    return pod


def play(item: dict, network: str = "test") -> None:
    # podman names the volume of an emptyDir without the pod's name, so pods would share it.
    mounts = [mount for container in item["spec"]["containers"] for mount in container["volumeMounts"]]
    for volume in item["spec"]["volumes"] + mounts:
        volume["name"] += "-" + item["metadata"]["name"]
    # It would also publish every container port on the host.
    for container in item["spec"]["containers"]:
        del container["ports"]
    run("podman", "kube", "play", f"--network={network}", "-", text=yaml.safe_dump(item))


def passes(container: str, kind: str, probe: str) -> bool:
    command = OBJECTS[kind]["spec"]["template"]["spec"]["containers"][-1][probe]["exec"]["command"]
    return attempt("podman", "exec", container, *command).returncode == 0


def pods() -> None:
    for container in OBJECTS["Deployment"]["spec"]["template"]["spec"]["containers"]:
        podman("tag", "serf", container["image"])
    run("podman", "secret", "create", "serf", "-", text=json.dumps({"key": base64.b64encode(KEY.encode()).decode()}))

    # The sidecar starts before its join name exists. A network alias replaces the headless service.
    service = "test:alias=" + OBJECTS["Service"]["metadata"]["name"]
    play(pod_of("Deployment", "web-a"))
    wait_for("the sidecar runs", lambda: passes("web-a-serf", "Deployment", "livenessProbe"))
    check(not passes("web-a-serf", "Deployment", "readinessProbe"), "the sidecar is ready while it is alone")
    seeds = [f"serf-{n}" for n in range(OBJECTS["StatefulSet"]["spec"]["replicas"])]
    for name in seeds:
        play(pod_of("StatefulSet", name), service)
    play(pod_of("Deployment", "web-b"))
    webs = ["web-a", "web-b"]
    for kind, names in (("StatefulSet", seeds), ("Deployment", webs)):
        for name in names:
            wait_for(f"{name} is ready", lambda: passes(f"{name}-serf", kind, "readinessProbe"))
            check(passes(f"{name}-serf", kind, "livenessProbe"), f"{name} is not live")
    check(members("serf-0-serf", "alive") == {*seeds, *webs}, "the ready pods are not one cluster")
    seconds = join_times("web-a-serf")["serf-0"] - join_times("serf-0-serf")["serf-0"]
    print(f"  the waiting sidecar joined {seconds:.2f} s after the first agent of the service started")
    check(seconds < 3, "the sidecar joined too late")

    def pages() -> list[str]:
        return [podman("exec", "serf-0-serf", "wget", "-qO-", f"http://{name}:8080/") for name in webs]

    check(pages() == ["v1", "v1"], "the application does not start with v1")
    deploy("serf-0-serf", "v2", "2 of 2 nodes succeeded")
    deploy("serf-0-serf", "nonsense", "0 of 2 nodes succeeded", code=1)
    check(pages() == ["v2", "v2"], "the application does not serve v2")
    for port in ("7373", "7374", "8081"):
        result = attempt("podman", "exec", "serf-0-serf", "nc", "-w1", "web-a", port)
        check("refused" in result.stderr, f"another pod can reach port {port}")

    podman("pod", "stop", "web-b")
    check(inspect("web-b-serf", ".State.ExitCode") == "0", "the sidecar did not exit by itself")
    deploy("serf-0-serf", "v3", "1 of 1 nodes succeeded")


def manifests() -> None:
    token = os.urandom(16).hex()
    (WORK / "tokens").write_text(f"{token},test,test,system:masters\n")
    run("openssl", "genrsa", "-out", WORK / "accounts.key", "2048")
    kubectl = ["kubectl", "--server=https://127.0.0.1:6443", f"--token={token}", "--namespace=test",
               f"--certificate-authority={WORK}/certificates/apiserver.crt", "--warnings-as-errors"]
    with server("etcd", f"--data-dir={WORK}/etcd"), server(
            "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--bind-address=127.0.0.1",
            "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", f"--cert-dir={WORK}/certificates",
            f"--token-auth-file={WORK}/tokens", "--service-cluster-ip-range=10.96.0.0/24",
            "--service-account-issuer=https://127.0.0.1", f"--service-account-key-file={WORK}/accounts.key",
            f"--service-account-signing-key-file={WORK}/accounts.key"):
        wait_for("the API server is ready", lambda: attempt(*kubectl, "get", "--raw=/readyz").returncode == 0)
        run(*kubectl, "create", "namespace", "test")
        run(*kubectl, "label", "namespace", "test",
            *(f"pod-security.kubernetes.io/{mode}=restricted" for mode in ("enforce", "warn")))
        run(*kubectl, "create", "serviceaccount", "default")
        run(*kubectl, "create", "secret", "generic", "serf", f"--from-literal=key={KEY}")
        apply = [*kubectl, "apply", "--validate=strict", "-f"]
        print("  " + run(*apply, MANIFESTS).replace("\n", ", "))

        # The level is enforced only for pods, and no controller runs here to create them.
        for kind in ("StatefulSet", "Deployment"):
            run(*apply, "-", text=yaml.safe_dump(pod_of(kind, kind.lower())))
        for field, value, error in (("securityContext", {}, "violates PodSecurity"), ("typo", 1, "unknown field")):
            pod = pod_of("Deployment", "wrong")
            pod["spec"][field] = value
            check(error in attempt(*apply, "-", text=yaml.safe_dump(pod)).stderr, f"the server misses: {error}")

    service, group = OBJECTS["Service"]["spec"], OBJECTS["StatefulSet"]["spec"]
    check(service["selector"] == group["template"]["metadata"]["labels"], "the service does not select the pods")
    check(service["publishNotReadyAddresses"] and group["podManagementPolicy"] == "Parallel",
          "the first pod would wait for a second one for ever")


TESTS = [pods, manifests]
