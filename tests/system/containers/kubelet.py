"""Imitates a kubelet with podman, which knows no sidecars, by the rules in Kubernetes' "Sidecar Containers"."""
import base64
import copy
import json
import time
from concurrent.futures import ThreadPoolExecutor

import yaml

from engine import attempt, check, inspect, podman, run
from harness import wait_for


def set_secret(keys: str) -> None:
    attempt("podman", "secret", "rm", "serf")
    run("podman", "secret", "create", "serf", "-", text=json.dumps({"key": base64.b64encode(keys.encode()).decode()}))


class Pod:
    """Where a kubelet would go on after a failed hook or kill a container, the test fails."""

    def __init__(self, item: dict, network: str = "test"):
        self.name, self.spec = item["metadata"]["name"], item["spec"]
        self.inits, self.mains = self.spec.get("initContainers", []), self.spec["containers"]
        self.sidecars = [container for container in self.inits if container.get("restartPolicy") == "Always"]
        self.agent = f"{self.name}-serf"

        # podman only creates the containers.
        spec = {**copy.deepcopy(self.spec), "restartPolicy": "Never"}
        spec["containers"] += spec.pop("initContainers", [])
        for container in spec["containers"]:
            podman("tag", "serf", container["image"])
            # It would publish every port on the host.
            for field in ("ports", "restartPolicy", "lifecycle", "startupProbe", "livenessProbe", "readinessProbe"):
                container.pop(field, None)
        # It names the volume of an emptyDir without the pod's name, so pods would share it.
        for volume in spec["volumes"] + [mount for one in spec["containers"] for mount in one["volumeMounts"]]:
            volume["name"] += "-" + self.name
        run("podman", "kube", "play", "--start=false", f"--network={network}", "-",
            text=yaml.safe_dump({**item, "spec": spec}))

    def id_of(self, container: dict) -> str:
        return f"{self.name}-{container['name']}"

    def passes(self, container: dict, kind: str) -> bool:
        probe = container.get(kind)
        if probe is None:
            return True
        if "exec" in probe:
            return attempt("podman", "exec", self.id_of(container), *probe["exec"]["command"]).returncode == 0
        port = next(port["containerPort"] for port in container["ports"] if port["name"] == probe["tcpSocket"]["port"])
        return attempt("podman", "exec", self.id_of(container), "nc", "-w1", self.name, port).returncode == 0

    def hook(self, container: dict, kind: str) -> None:
        if kind in container.get("lifecycle", {}):
            podman("exec", self.id_of(container), *container["lifecycle"][kind]["exec"]["command"])

    def launch(self, container: dict) -> None:
        podman("start", self.id_of(container))
        self.hook(container, "postStart")
        wait_for(f"{self.id_of(container)} has started", lambda: self.passes(container, "startupProbe"))

    def await_success(self, container: dict, seconds: float = 90) -> None:
        name = self.id_of(container)
        wait_for(f"{name} has ended", lambda: inspect(name, ".State.Running") == "false", seconds)
        check(inspect(name, ".State.ExitCode") == "0", f"{name} has failed")

    def initialize(self) -> None:
        for container in self.inits:
            self.launch(container)
            if container not in self.sidecars:
                self.await_success(container)

    def start_mains(self) -> None:
        for container in self.mains:
            self.launch(container)

    def start(self) -> "Pod":
        self.initialize()
        self.start_mains()
        return self

    def await_ready(self) -> None:
        for container in self.sidecars + self.mains:
            wait_for(f"{self.id_of(container)} is ready", lambda: self.passes(container, "readinessProbe"))
            check(self.passes(container, "livenessProbe"), f"{self.id_of(container)} is not live")

    def terminate(self, container: dict, end: float) -> None:
        podman("stop", f"--time={max(2, int(end - time.monotonic()))}", self.id_of(container))
        code = inspect(self.id_of(container), ".State.ExitCode")
        check(code == "0" or (container["name"] != "serf" and code != "137"), f"{self.id_of(container)}: code {code}")

    def stop(self) -> None:
        """All hooks begin at once. A main container's signal follows its own hook, and the sidecars come last."""
        end = time.monotonic() + self.spec["terminationGracePeriodSeconds"]

        def begin(container: dict) -> None:
            if inspect(self.id_of(container), ".State.Running") == "true":
                self.hook(container, "preStop")
                if container in self.mains:
                    self.terminate(container, end)

        with ThreadPoolExecutor() as pool:
            list(pool.map(begin, self.mains + self.sidecars))
        for container in reversed(self.sidecars):
            self.terminate(container, end)

    def complete(self) -> None:
        """The pod of a Job ends when its main containers have."""
        for container in self.mains:
            self.await_success(container)
        self.stop()

    def delete(self) -> None:
        self.stop()
        podman("pod", "rm", "-f", self.name)
