"""dist/kubernetes: the pods run under podman, and an API server validates the manifests."""
import base64
import copy
import os
import re
import shlex
import time

import yaml

from engine import (KEY, ROOT, ROTATION, UNDECRYPTED, WORK, attempt, check, check_left_out, check_rotated,
                    check_undivided, configure, join_times, members, podman, run, server)
from harness import wait_for
from kubelet import Pod, set_secret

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


def job_of(name: str) -> dict:
    """The pod of sidecar.yaml, changed for a Job as docs/containers.md says."""
    pod = pod_of("Deployment", name)
    pod["spec"]["restartPolicy"] = "Never"
    for container in pod["spec"].get("initContainers", []) + pod["spec"]["containers"]:
        container.pop("lifecycle", None)
        container["env"] = [item for item in container.get("env", []) if item["name"] != "SERF_AGENT_EVENT_HANDLERS"]
    pod["spec"]["containers"][0]["args"] = ["/opt/serf/serf wait -ready; /opt/serf/serf event -wait work 0"]
    return pod


def seed(number: int) -> Pod:
    # A network alias replaces the headless service.
    return Pod(pod_of("StatefulSet", f"serf-{number}"), "test:alias=" + OBJECTS["Service"]["metadata"]["name"]).start()


def web(name: str) -> Pod:
    return Pod(pod_of("Deployment", name))


def jobs(pod: Pod, word: str) -> list[str]:
    """The IDs of the jobs for which the application has logged `begin` or `end`."""
    return re.findall(rf"^{word} (\S+)", attempt("podman", "logs", f"{pod.name}-app").stderr, re.MULTILINE)


def pods() -> None:
    set_secret(KEY)

    def page(name: str, client: str = "serf-0-serf") -> str:
        return podman("exec", client, "wget", "-qO-", f"http://{name}:8080/")

    # The join name does not exist yet.
    first = web("web-a").start()
    wait_for("the application listens", lambda: first.passes(first.mains[0], "readinessProbe"))
    check(page("web-a", first.agent) == "v1", "the application does not run without a cluster")
    check(not first.passes(first.sidecars[0], "readinessProbe"), "the pod is ready without a cluster")
    check(members(first.agent, "alive") == {"web-a"}, "the sidecar is not alone")
    seeds = [seed(number) for number in range(OBJECTS["StatefulSet"]["spec"]["replicas"])]
    second = web("web-b").start()
    everyone = [*seeds, first, second]
    for pod in everyone:
        pod.await_ready()
    check_undivided([pod.agent for pod in everyone])
    seconds = join_times(first.agent)["serf-0"] - join_times("serf-0-serf")["serf-0"]
    print(f"  the waiting sidecar joined {seconds:.2f} s after the first agent of the service started")
    check(seconds < 3, "the sidecar joined too late")

    configure("serf-0-serf", "v2", "2 of 2 nodes succeeded")
    configure("serf-0-serf", "nonsense", "0 of 2 nodes succeeded", code=1)
    check([page("web-a"), page("web-b")] == ["v2", "v2"], "the application does not serve v2")
    for port in ("7373", "7374", "8081"):
        result = attempt("podman", "exec", "serf-0-serf", "nc", "-w1", "web-a", port)
        check("refused" in result.stderr, f"another pod can reach port {port}")

    second.stop()
    configure("serf-0-serf", "v3", "1 of 1 nodes succeeded")

    # The manual's event outlives all pods that have run it.
    command = re.search(r"kubectl exec serf-0 -- (.* config v2)", (ROOT / "docs/containers.md").read_text())[1]
    podman("exec", "serf-0-serf", *shlex.split(command))
    check(page("web-a") == "v2", "the manual's event has not arrived")
    first.stop()
    web("web-c").start().await_ready()
    wait_for("a new pod serves the current version", lambda: page("web-c") == "v2")


def pod_readiness() -> None:
    """The first pod is found, and so gets ready. A sidecar is ready only with the right key, and then stays so."""
    set_secret(KEY)
    first = seed(0)
    right = web("web-a").start()
    for pod in (first, right):
        pod.await_ready()
    check_undivided([first.agent, right.agent])
    check_left_out(first.agent)

    set_secret(ROTATION[-1])
    wrong = web("web-b").start()
    wait_for("the key is refused", lambda: UNDECRYPTED in podman("logs", first.agent))
    wait_for("the application listens", lambda: wrong.passes(wrong.mains[0], "readinessProbe"))
    check(not wrong.passes(wrong.sidecars[0], "readinessProbe"), "a pod with a wrong key gets traffic")
    check(wrong.passes(wrong.sidecars[0], "livenessProbe"), "a pod with a wrong key is restarted")

    first.delete()
    wait_for("the sidecar is alone", lambda: members(right.agent, "alive") == {"web-a"})
    check(right.passes(right.sidecars[0], "readinessProbe"), "the application is down with the agents of cluster.yaml")


def pod_jobs() -> None:
    """No job fails or runs twice while pods start and stop, and a Job completes."""
    set_secret(KEY)
    sender = seed(0).agent
    first, second = web("web-a"), web("web-b")

    def send(seconds: int) -> None:
        podman("exec", sender, "serf", "event", "work", seconds)

    def check_job_waits() -> None:
        count = len(jobs(first, "end"))
        send(0)
        wait_for("the outage shows", lambda: "for its application" in podman("exec", first.agent, "serf", "handlers"))
        time.sleep(4)
        check("cannot connect" in podman("exec", sender, "serf", "queue", "-list", "-state=waiting", "work"),
              "a pod whose application is down has kept a job")
        first.start_mains()
        wait_for("the job has waited for the application", lambda: len(jobs(first, "end")) > count)

    first.initialize()
    check_undivided([sender, first.agent])
    podman("exec", sender, "serf", "queue", "-create", "work")
    check_job_waits()

    # A crash runs no hook.
    podman("stop", "--time=0", first.id_of(first.mains[0]))
    check_job_waits()

    # What a kubelet does after a failed liveness probe.
    application = first.mains[0]
    first.hook(application, "preStop")
    first.terminate(application, time.monotonic() + 10)
    first.launch(application)

    send(8)
    wait_for("the restarted application works", lambda: len(jobs(first, "begin")) == 3)
    for _ in range(2):
        send(8)
    first.stop()
    wait_for("the pod has left", lambda: members(sender, "left") == {"web-a"})
    check(jobs(first, "begin") == jobs(first, "end"), "the stop has interrupted a job")
    check(len(jobs(first, "begin")) < 5, "the stopping pod has taken further jobs")
    second.start()
    wait_for("all jobs have ended", lambda: len(jobs(first, "end") + jobs(second, "end")) == 5)
    begun = jobs(first, "begin") + jobs(second, "begin")
    check(len(begun) == len(set(begun)) == 5, f"these jobs have begun: {begun}")
    for pod in (first, second):
        check("failed for event" not in podman("logs", pod.agent), f"a job has failed on {pod.name}")

    Pod(job_of("job")).start().complete()
    check(len(jobs(first, "end") + jobs(second, "end")) == 6, "the Job's event has not run")
    wait_for("the Job has left", lambda: "job" in members(sender, "left"))


def pod_rotation() -> None:
    set_secret(KEY)
    running = [seed(0), seed(1), web("web-0").start()]
    check_undivided([pod.agent for pod in running])
    for step, keys in enumerate(ROTATION, 1):
        set_secret(keys)
        # Both controllers restart their pods at the same time, so a sidecar can come before or after the others.
        for index in (2, 1, 0) if step % 2 else (1, 0, 2):
            running[index].delete()
            running[index] = seed(index) if index < 2 else web(f"web-{step}").start()
            running[index].await_ready()
            check_undivided([pod.agent for pod in running])
        configure("serf-0-serf", f"v{step}", "1 of 1 nodes succeeded")
    check_rotated("serf-0-serf")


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

        # No controller runs here to fill in the status, which is what the server judges pods by.
        quota = {"requests.cpu": "1", "requests.memory": "1Gi"}
        run(*apply, "-", text=yaml.safe_dump(
            {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "team"}, "spec": {"hard": quota}}))
        run(*kubectl, "patch", "resourcequota/team", "--subresource=status", "--type=merge", "--patch",
            yaml.safe_dump({"status": {"hard": quota, "used": dict.fromkeys(quota, "0")}}))
        pod = pod_of("Deployment", "unbounded")
        del pod["spec"]["containers"][0]["resources"]
        wait_for("the quota refuses a pod without requests",
                 lambda: "failed quota" in attempt(*apply, "-", "--dry-run=server", text=yaml.safe_dump(pod)).stderr)

        # The level is enforced only for pods, and no controller runs here to create them.
        for kind in ("StatefulSet", "Deployment"):
            run(*apply, "-", text=yaml.safe_dump(pod_of(kind, kind.lower())))
        for field, value, error in (("securityContext", {}, "violates PodSecurity"), ("typo", 1, "unknown field")):
            pod = pod_of("Deployment", "wrong")
            pod["spec"][field] = value
            check(error in attempt(*apply, "-", text=yaml.safe_dump(pod)).stderr, f"the server misses: {error}")

        # The server keeps the field, and allows probes in no other init container.
        policy = run(*kubectl, "get", "pod/deployment", "-o=jsonpath={.spec.initContainers[-1].restartPolicy}")
        check(policy == "Always", "the agent is not a sidecar")
        job = {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "job"},
               "spec": {"template": {"spec": job_of("job")["spec"]}}}
        run(*apply, "-", text=yaml.safe_dump(job))

        # The commands of docs/containers.md#kubernetes.
        secret = run(*kubectl, "create", "secret", "generic", "serf", f"--from-literal=key={ROTATION[0]}",
                     "--dry-run=client", "-o", "yaml")
        run(*kubectl, "replace", "-f", "-", text=secret)
        stored = run(*kubectl, "get", "secret/serf", "-o=jsonpath={.data.key}")
        check(base64.b64decode(stored).decode() == ROTATION[0], "the secret does not have both keys")
        run(*kubectl, "rollout", "restart", "statefulset/serf", "deployment/web")

    service, group = OBJECTS["Service"]["spec"], OBJECTS["StatefulSet"]["spec"]
    check(service["selector"] == group["template"]["metadata"]["labels"], "the service does not select the pods")
    check(service["publishNotReadyAddresses"] and group["podManagementPolicy"] == "Parallel",
          "the first pod would wait for a second one for ever")


TESTS = [pods, pod_readiness, pod_jobs, pod_rotation, manifests]
