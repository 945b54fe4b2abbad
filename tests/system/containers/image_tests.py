"""The image, as `docker run` starts it."""
import re
import shutil
import time
from pathlib import Path

from engine import (KEY, ROOT, WORK, WRONG_KEY, attempt, check, configure, inspect, is_healthy, join_times, members,
                    podman, run)
from harness import wait_for


def create(name: str, *flags: str, options=(), key: str = KEY, image: str = "serf") -> None:
    podman("create", "--pull=never", "--network=test", f"--name={name}", f"--hostname={name}",
           f"--env=SERF_ENCRYPT_KEY={key}", *options, image, "agent", *flags)


def start(name: str, *flags: str, **more) -> None:
    create(name, *flags, **more)
    podman("start", name)
    podman("exec", name, "serf", "wait", "-alive=0")


def start_together() -> None:
    names = [f"n{n}" for n in range(5)]
    for name in names:
        create(name, "-retry-join=cluster", options=["--network-alias=cluster"])
    podman("start", names[0])
    podman("exec", names[0], "serf", "wait", "-alive=0")
    check(not is_healthy(names[0]), "a node is healthy while the join name resolves only to itself")
    podman("stop", names[0])
    podman("start", *names)
    wait_for("all know each other", lambda: all(join_times(name).keys() == set(names) for name in names))
    times = {name: join_times(name) for name in names}
    last_start = max(times[name][name] for name in names)
    seconds = max(max(seen.values()) for seen in times.values()) - last_start
    print(f"  one cluster {seconds:.2f} s after the last agent started")
    check(seconds < 3, "the cluster formed too late")
    wait_for("all are healthy", lambda: all(map(is_healthy, names)))


def health() -> None:
    start("first")
    start("second", "-retry-join=first")
    start("wrong-key", "-retry-join=first", key=WRONG_KEY)
    start("wrong-name", "-retry-join=frist")
    wait_for("the members are healthy", lambda: is_healthy("first") and is_healthy("second"))
    for _ in range(3):
        for name in ("wrong-key", "wrong-name"):
            check(not is_healthy(name), f"{name} is healthy")
    check("Accepted client" not in podman("logs", "second"), "health checks fill the log")
    check(members("first", "alive") == {"first", "second"}, "the cluster has other members")


def restart() -> None:
    handler = "-event-handler=user:config=cat >>/data/runs"
    start("first", handler)
    start("second", handler, options=["--volume=second:/data"])
    podman("exec", "second", "serf", "join", "first")
    configure("first", "v1", "2 of 2 nodes succeeded")
    podman("kill", "--signal=TERM", "second")
    check(podman("wait", "second") == "0", "SIGTERM did not end the agent with code 0")
    wait_for("the node has left", lambda: members("first", "left") == {"second"})
    configure("first", "v2", "1 of 1 nodes succeeded")

    # It has no join address, so only the snapshot can bring it back.
    podman("rm", "second")
    start("second", handler, options=["--volume=second:/data"])
    wait_for("the missed event has run", lambda: "v2" in podman("exec", "second", "cat", "/data/runs"))
    configure("first", "v3", "2 of 2 nodes succeeded")
    runs = podman("exec", "second", "cat", "/data/runs").split()
    check(runs == ["v1", "v2", "v3"], f"the handler ran for {runs}")


def stop() -> None:
    start("first")
    for name, seconds, finishes in (("slow", 5, True), ("hanging", 600, False)):
        start(name, "-retry-join=first", f"-event-handler=user:{name}=touch begun; sleep {seconds}; touch ended",
              options=[f"--volume={name}:/data"])
        data = podman("volume", "inspect", "-f", "{{.Mountpoint}}", name)
        podman("exec", name, "serf", "wait", "-alive=2")
        podman("exec", "first", "serf", "event", name)
        wait_for("the handler runs", (Path(data) / "begun").exists)
        begin = time.monotonic()
        podman("stop", name)
        code = inspect(name, ".State.ExitCode")
        print(f"  {name} handler: stopped in {time.monotonic() - begin:.1f} s with code {code}")
        check(code == "0", "the agent did not exit by itself")
        check((Path(data) / "ended").exists() == finishes, f"the {name} handler's end is wrong")
        check(name in members("first", "left"), f"{name} has not left")


def run_lines() -> None:
    """Flags override the image's settings, any user can run it, and a handler can call serf."""
    start("first", "-node=web1", "-snapshot=/data/other", "-event-store=/data/store",
          "-event-handler=user:config=serf tags -set version=$(cat) -set user=$(id -u)")
    start("second", "-join=first", options=["--user=1000:1000", "--read-only"])
    configure("second", "v1", "1 of 1 nodes succeeded")
    podman("exec", "second", "serf", "wait", "-name=web1", "-tag=version=v1", "-tag=user=65532")
    files = podman("exec", "first", "ls", "/data").split()
    check({"other", "store"} <= set(files) and not {"snapshot", "events"} & set(files), f"/data contains {files}")
    podman("exec", "second", "ls", "/data/snapshot", "/data/events")


def event_store() -> None:
    """A container needs no flag for its event store, and an empty variable turns it off."""
    start("first")
    start("second", "-join=first", options=["--env=SERF_EVENT_STORE="])
    podman("exec", "first", "serf", "event", "-expires=1m", "note")
    check("events" not in podman("exec", "second", "ls", "-A", "/data").split(), "the store is not off")
    check(".local" not in podman("exec", "second", "ls", "-A", "/data").split(), "a default store takes its place")


def join_token() -> None:
    """A container joins a cluster from `serf init`, follows a rotation, and does not need its token again."""
    podman("run", "-d", "--network=test", "--name=first", "--hostname=first", "--entrypoint=sh", "serf", "-ec",
           "serf init -dir=/data/node; exec serf agent -config-dir=/data/node")
    first = ["exec", "--env=SERF_RPC_ADDR=unix:///data/node/serf.sock", "first", "serf"]
    podman(*first, "wait", "-ready")
    options = ["--network=test", "--read-only", "--cap-drop=all", f"--env=SERF_JOIN_TOKEN={podman(*first, 'invite')}"]
    for turn in ("first", "second"):
        podman("run", "-d", "--name=second", "--hostname=second", "--volume=second:/data", *options, "serf")
        wait_for("the container is healthy", lambda: is_healthy("second"))
        check(members("second", "alive") == {"first", "second"}, f"the container has not joined at its {turn} start")
        check("Encrypted: true" in podman("logs", "second"), "the gossip is not encrypted")
        podman(*first, "keys", "-rotate")
        podman("stop", "second")
        podman("rm", "second")
    third = attempt("podman", "run", "--rm", *options, "serf")
    check(third.returncode == 1 and "token" in third.stderr, f"a used token: code {third.returncode}, {third.stderr}")


def beside_server() -> None:
    """A container that has joined with a token, running or killed, does not stop the deploy that removes a person."""
    podman("run", "-d", "--network=test", "--name=server", "--hostname=server", "--entrypoint=sh", "serf", "-ec", """
        for name in anna bob; do serf keygen -sign=$name.key >$name.pub; done
        echo "anna:$(cat anna.pub)" >team
        serf init -dir=/data/node -signer=anna.pub -signer=bob.pub
        exec serf agent -config-dir=/data/node
    """)
    serf = ["podman", "exec", "--env=SERF_RPC_ADDR=unix:///data/node/serf.sock", "server", "serf"]

    def expect(code: int, text: str, *words: str) -> None:
        result = attempt(*serf, *words)
        output = result.stdout + result.stderr
        check(result.returncode == code and text in output, f"{words}: code {result.returncode}, {output}")

    run(*serf, "wait", "-ready")
    podman("run", "-d", "--network=test", "--name=app", "--hostname=app",
           f"--env=SERF_JOIN_TOKEN={run(*serf, 'invite')}", "serf")
    run(*serf, "wait", "-alive=2")
    expect(0, "left out: app", "run", "-sign=bob.key", "true")
    expect(1, "run_signers is not set", "run", "-sign=bob.key", "-node=app", "true")

    deploy = ["deploy", "-sign=anna.key", "-file=team", "team"]
    command = ["--", "serf", "init", "-dir=/data/node", "-only-signers=team"]
    expect(0, "left out: app", *deploy, "v1", *command)
    expect(1, "give your public key", "run", "-sign=bob.key", "true")

    podman("kill", "app")
    expect(0, "left out: app", *deploy, "v2", *command)
    expect(0, "v2", "kept")


def build_target(target: str) -> None:
    """There is no registry here, so the program replaces the build stage, and busybox replaces Alpine."""
    (WORK / "build/build/out/texts").mkdir(parents=True, exist_ok=True)
    shutil.copy(ROOT / "out/image/usr/share/serf/LICENSES", WORK / "build/build/out/texts")
    shutil.copy(ROOT / "out/image/usr/bin/serf", WORK / "build/build/out")
    dockerfile = (ROOT / "dist/Dockerfile").read_text()
    dockerfile = re.sub(r"(?s)FROM \S+ AS build\n.*?\n\n", "", dockerfile, count=1)
    dockerfile = re.sub(r"FROM alpine:3 (AS alpine\n)RUN .*", r"FROM scratch \1COPY out/image/bin /bin", dockerfile)
    (WORK / "Dockerfile").write_text(dockerfile)
    podman("build", "--pull=never", "--format=docker", f"--build-context=build={WORK}/build", f"--target={target}",
           "-f", WORK / "Dockerfile", "-t", target, ROOT)


def other_targets() -> None:
    start("first")
    for target in ("program", "shell"):
        build_target(target)
        start(target, "-retry-join=first", image=target)
        wait_for(f"{target} is healthy", lambda: is_healthy(target))
        check(podman("top", target, "user").split()[1] in ("serf", "65532"), f"{target} runs as another user")
        data = inspect(target, "(index .Mounts 0).Source")
        run("ls", f"{data}/snapshot", f"{data}/events")
        podman("stop", target)
        check(target in members("first", "left"), f"{target} has not left")


TESTS = [start_together, health, restart, stop, run_lines, event_store, join_token, beside_server, other_targets]
