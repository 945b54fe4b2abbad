"""The Compose files of dist, through docker-compose and podman's socket."""
import contextlib
import json
import os

from engine import (KEY, ROOT, ROTATION, WORK, attempt, check, check_left_out, check_rotated, check_undivided,
                    configure, inspect, is_healthy, members, podman, run, server)
from harness import wait_for
from image_tests import build_target

COMPOSE = ["docker-compose", "-f", ROOT / "dist/compose.yaml"]
SIDECAR = ["env", f"SERF_ENCRYPT_KEY={KEY}", "SERF_RPC_AUTH=sesame",
           "docker-compose", "-f", ROOT / "dist/compose.sidecar.yaml"]


@contextlib.contextmanager
def service():
    socket = WORK / "podman.sock"
    socket.unlink(missing_ok=True)
    with server("podman", "system", "service", "--time=0", os.environ["DOCKER_HOST"]):
        wait_for("podman listens", socket.exists)
        yield


def up(count: int, *options: str, keys: str = KEY) -> list[str]:
    """Returns the containers' short IDs, which are also their node names."""
    run("env", f"SERF_ENCRYPT_KEY={keys}", *COMPOSE, "up", "-d", "--no-build", *options)
    names = podman("ps", "-q").split()
    check(len(names) == count, f"{len(names)} containers run instead of {count}")
    wait_for("all are healthy", lambda: all(map(is_healthy, names)))
    return names


def scale(count: int, keys: str = KEY) -> list[str]:
    # With podman 4, Compose would otherwise replace the containers that are already running.
    return up(count, f"--scale=serf={count}", "--no-recreate", keys=keys)


def configure_all(names: list[str], version: str) -> None:
    configure(names[0], version, f"{len(names)} of {len(names)} nodes succeeded")
    for name in names:
        check(podman("exec", name, "cat", "/data/config") == version, f"{name} does not have {version}")


def compose() -> None:
    with service():
        keyless = attempt("env", "-u", "SERF_ENCRYPT_KEY", *COMPOSE, "up", "-d", "--no-build")
        check(keyless.returncode != 0 and "serf keygen" in keyless.stderr, "the cluster starts without a key")
        names = up(3)
        check("Encrypted: true" in podman("logs", names[0]), "the gossip is not encrypted")
        configure_all(names, "v1")
        check_left_out(names[0])
        configure_all(scale(6), "v2")
        configure_all(scale(2), "v3")

        # All containers get new names, and keep their volumes.
        survivor, killed = up(2, "--scale=serf=2", "--force-recreate")
        configure_all([survivor, killed], "v4")

        podman("kill", killed)
        podman("rm", "-fv", killed)
        wait_for("the killed node has failed", lambda: killed in members(survivor, "failed"))
        names = scale(2)
        configure(survivor, "v5", "2 of 2 nodes succeeded")
        seconds = wait_for("it is forgotten", lambda: not any(members(name, "failed") for name in names))
        print(f"  the killed node was forgotten {seconds:.0f} s later")
        configure_all(names, "v6")
        configure_all(names[::-1], "v7")


def await_kept(names: list[str], version: str) -> None:
    for name in names:
        wait_for(f"{name} has {version}",
                 lambda: attempt("podman", "exec", name, "cat", "/data/config").stdout == version + "\n")
    wait_for("serf kept agrees", lambda: attempt("podman", "exec", names[0], "serf", "kept", "config").returncode == 0)
    print(f"  {len(names)} containers have {version}")


def compose_kept() -> None:
    with service():
        first = up(3)
        podman("exec", first[0], "serf", "wait", "-alive=3")
        for version in "v1", "v2":
            podman("exec", first[0], "serf", "event", "-keep", "config", version)
        names = scale(5)
        await_kept(names, "v2")

        # No container and no volume remains from the time of the event.
        podman("stop", *first)
        podman("rm", "-v", *first)
        names = scale(3)
        await_kept(names, "v2")
        podman("exec", names[0], "serf", "rollback", "config")
        await_kept(scale(4), "v1")


def compose_rotation() -> None:
    with service():
        names = up(2, "--scale=serf=2")
        for step, keys in enumerate(ROTATION):
            # Compose replaces containers too quickly to test the mixture, so a third one gets the keys first.
            mixed = scale(3, keys)
            check_undivided(mixed)
            configure_all(mixed, f"v{step}")
            earlier, names = names, up(2, "--scale=serf=2", keys=keys)
            check(not set(earlier) & set(names), "a container has kept the earlier keys")
            check_undivided(names)
        configure_all(names, "v3")
        check_rotated(names[0])


def compose_sidecar() -> None:
    """The application and its sidecar each restart alone, and events and jobs still pass in both directions."""
    serf, sidecar, app = (f"serf-sidecar-{name}-1" for name in ("serf", "sidecar", "app"))
    jobs: list[str] = []

    def read(name: str) -> list[str]:
        return attempt("podman", "exec", app, "cat", f"/data/www/{name}").stdout.split()

    def send(version: str, *options: str) -> None:
        podman("exec", serf, "serf", "event", *options, "-tag=role=^web$", "config", version)
        podman("exec", serf, "serf", "event", *options, "work", version)
        jobs.append(version)

    def await_delivery(version: str) -> None:
        wait_for(f"the application has {version}", lambda: read("index.html") == [version])
        wait_for(f"it has done each of {jobs} once", lambda: read("jobs") == jobs)

    def deliver(version: str) -> None:
        wait_for("the sidecar is back", lambda: is_healthy(sidecar) and "sidecar" in members(serf, "alive"))
        wait_for("the application reaches it by name", lambda: attempt(
            "podman", "exec", app, "wget", "-q", "-O", "-", "http://sidecar:7374/readyz").returncode == 0)
        send(version, "-wait=60s")
        podman("exec", app, "sh", "-c", 'wget -q -O - --header "Authorization: Bearer $SERF_RPC_AUTH" '
               f"--post-data=own-{version} http://sidecar:7374/v1/event/work")
        jobs.append(f"own-{version}")
        await_delivery(version)

    build_target("program")
    override = WORK / "no-shell.json"
    override.write_text(json.dumps({"services": {"sidecar": {"image": "program"}}}))
    with service():
        run(*SIDECAR, "-f", override, "up", "-d", "--no-build")
        check(attempt("podman", "exec", sidecar, "/bin/sh", "-c", ":").returncode != 0, "the sidecar has a shell")
        deliver("v2")
        check_left_out(serf)
        stranger = attempt("podman", "exec", app, "wget", "-q", "-O", "-", "http://sidecar:7374/v1/members")
        check("401" in stranger.stderr, f"the sidecar does not ask for its token: {stranger.stderr}")

        for major, name, container, other in (3, "app", app, sidecar), (4, "sidecar", sidecar, app):
            started = inspect(other, ".State.StartedAt")
            run(*SIDECAR, "restart", "--timeout=10", name)
            deliver(f"v{major}.0")

            # podman's restart may keep the container's network. A start after a crash never does.
            podman("kill", container)
            podman("wait", container)
            send(f"v{major}.1")
            podman("start", container)
            await_delivery(f"v{major}.1")
            deliver(f"v{major}.2")
            check(inspect(other, ".State.StartedAt") == started, f"{other} has restarted with {name}")
            print(f"  events and jobs arrive after a restart and a crash of {name}")


def compose_stop() -> None:
    """The sidecar takes a job that the application sends long after its stop signal."""
    app = "serf-sidecar-app-1"
    script = """
        finish() {
            sleep 15
            exec wget -O - --header "Authorization: Bearer sesame" --post-data=last http://sidecar:7374/v1/event/work
        }
        trap finish INT TERM
        echo started
        while sleep 1; do :; done
    """
    override = WORK / "slow-stop.json"
    override.write_text(json.dumps({"services": {"app": {"command": [script]}}}))
    with service():
        run(*SIDECAR, "-f", override, "up", "-d", "--no-build")
        wait_for("both run", lambda: is_healthy("serf-sidecar-sidecar-1") and "started" in podman("logs", app))
        run(*SIDECAR, "-f", override, "stop", "--timeout=60")
        check(inspect(app, ".State.ExitCode") == "0", "the application could not send its last job")
        check(not podman("ps", "-q"), "a container still runs")


TESTS = [compose, compose_kept, compose_rotation, compose_sidecar, compose_stop]
