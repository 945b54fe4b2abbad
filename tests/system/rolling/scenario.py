"""scenario.py SERF WEB_DLL JOBS: restarts and kills a web application under requests and jobs. See tests/README.md.

Three servers have an agent and an instance each. Like a load balancer, this script sends nothing to a server that it is
about to restart. The instances still call each other through service discovery, which has to notice that by itself.
"""

import collections
import contextlib
import itertools
import os
import shutil
import signal
import sys
import tempfile
import threading
from pathlib import Path

from harness import Agent, Daemon, Failure, elapsed, holds_within, kill, pause, request, say, wait_for

SERF, WEB = (os.path.abspath(path) for path in sys.argv[1:3])
JOBS = int(sys.argv[3])
FOLDER = Path(tempfile.mkdtemp(prefix="serf-rolling-"))  # short, for the paths of sockets
BATCH = 50
LIMIT = 180

answers = collections.Counter()
errors = []
problems = []
ids = []


class Instance(Daemon):
    def __init__(self, agent):
        super().__init__(f"{agent.name}.instance", FOLDER)
        self.agent = agent
        self.ledger = FOLDER / f"{agent.name}.ledger"

    def start(self, *settings):
        self.spawn("dotnet", WEB, f"--urls=http://{self.agent.host}:8080", f"--Serf:Agent={self.agent.rpc_address}",
                   f"--Ledger={self.ledger}", "--Logging:LogLevel:Microsoft.AspNetCore=Warning",
                   "--Logging:LogLevel:System.Net.Http=Warning", *settings)


class Server:
    def __init__(self, number):
        self.name = f"web{number}"
        self.agent = Agent(SERF, self.name, f"127.0.61.{number}", FOLDER)
        self.instance = Instance(self.agent)
        self.parts = {"agent": self.agent, "instance": self.instance}
        self.is_serving, self.callers = False, 0

    def request(self, method, path):
        return request(self.agent.host, 8080, method, path, seconds=LIMIT)

    def serve(self):
        wait_for(f"{self.instance} is ready", lambda: self.request("GET", "/ready") == (200, "Healthy"), LIMIT)
        for server in SERVERS:
            wait_for(f"{server.name} knows the service of {self.name}", lambda: server.knows_service_of(self), LIMIT)
        self.is_serving = True

    def knows_service_of(self, other):
        result = self.agent.attempt("members", f"-name={other.name}", "-status=alive", "-tag=service.web=.+")
        return result.returncode == 0 and other.name in result.stdout

    def restart(self, parts, end):
        with balancer:
            self.is_serving = False
        wait_for(f"the requests to {self.name} have ended", lambda: self.callers == 0, LIMIT)
        for part in parts:
            end(self.parts[part])
        for part in reversed(parts):
            self.parts[part].start()
        self.serve()


SERVERS = [Server(number) for number in (1, 2, 3)]
balancer = threading.Lock()
turns = itertools.cycle(SERVERS)


def balanced(method, path):
    with balancer:
        server = next(server for server in turns if server.is_serving)
        server.callers += 1
    try:
        status, body = server.request(method, path)
    finally:
        with balancer:
            server.callers -= 1
    if status != 200:
        errors.append(f"at {elapsed():.1f} s, {method} {path} on {server.name}: {status} {body}")
    return body if status == 200 else None


def load(ending):
    while not ending.wait(0.01):
        if name := balanced("GET", "/call"):
            answers[name] += 1


def send(first, end):
    for number in range(first, end, BATCH):
        ids.extend((balanced("POST", f"/orders?first={number}&count={min(BATCH, end - number)}") or "").split())


def ledger(word):
    runs = collections.Counter()
    for server in SERVERS:
        with contextlib.suppress(FileNotFoundError), open(server.instance.ledger) as file:
            runs.update(int(line.split()[1]) for line in file if line.startswith(word) and line.endswith("\n"))
    return runs


def with_jobs(first, count, steps):
    """Takes each step while its share of the jobs is sent and runs. Returns how many jobs have begun more than once."""
    for index, (name, step) in enumerate(steps):
        start, end = (first + count * part // len(steps) for part in (index, index + 1))
        sender = threading.Thread(target=send, args=(start, end), daemon=True)
        sender.start()
        wait_for("the first job of a step begins", lambda: max(ledger("begun"), default=-1) >= start, LIMIT)
        say(name)
        step()
        sender.join()

    numbers = range(first, first + count)
    wait_for("all jobs are done", lambda: ledger("done").keys() >= set(numbers), LIMIT + count / 20, interval=0.2)
    for job in ids[::max(len(ids) // 100, 1)]:
        if (status := balanced("GET", f"/result?id={job}")) != "Succeeded":
            problems.append(f"the result of job {job} is {status}")
    for server in SERVERS:
        wait_for("the queue is empty", lambda: '"id"' not in server.agent.run("queue", "-list", "-format=json", "orders"),
                 LIMIT)
    begun = ledger("begun")
    return sum(begun[number] > 1 for number in numbers)


def restarts(verb, end, *groups):
    return [(f"{verb} the {' and the '.join(parts)} of {server.name}",
             lambda server=server, parts=parts: server.restart(parts, end)) for parts in groups for server in SERVERS]


def deploy_like_docker(settings):
    """Replaces all instances. Returns how many of them had to be killed."""
    instances = [server.instance for server in SERVERS]
    for instance in instances:
        instance.process.terminate()
    holds_within(10, lambda: all(instance.process.poll() is not None for instance in instances))
    slow = sum(instance.process.poll() is None for instance in instances)
    kill(*instances)
    for instance, own in zip(instances, settings):
        instance.start(*own)
    for server in SERVERS:
        server.serve()
    return slow


def with_deploys(first):
    """Runs 200 jobs of ten seconds through ten deploys, after 12 jobs that are too long to end between two of them."""
    settings = [[], ["--shutdownTimeoutSeconds=6"], ["--EndsAtStop=true"]]
    deploy_like_docker(settings)
    seconds = [30] * 12 + [10] * 200
    jobs = {number: balanced("POST", f"/reports?text={number}-{time}") for number, time in enumerate(seconds, first)}
    for deploy in range(1, 11):
        pause(3)
        say(f"deploy {deploy}, with {deploy_like_docker(settings)} killed")
    for number, job in jobs.items():
        status = balanced("GET", f"/result?id={job}")
        if status != "Succeeded" or number not in ledger("done"):
            problems.append(f"job {job} is {status}, and has finished its work {ledger('done')[number]} times")
    for server in SERVERS:
        if "does not answer. It gets no new job" in server.agent.log.read_text():
            problems.append(f"{server.agent} has taken its instance for frozen")
    begun, done = ledger("begun"), ledger("done")
    say(f"{len(jobs)} jobs with deploys: {sum(begun[number] for number in jobs)} runs have begun, "
        f"and {sum(done[number] for number in jobs)} have finished")


def set_up():
    first = SERVERS[0].agent
    key = first.run("keygen", f"-sign={FOLDER}/ops.key").strip()
    first.init(f"-signer=ops:{key}")
    first.start()
    for server in SERVERS[1:]:
        server.agent.join(first.run("invite"))
        server.agent.start()
    for server in SERVERS:
        server.instance.start()
    for server in SERVERS:
        server.serve()


def run_everywhere():
    SERVERS[0].agent.run("run", f"-sign={FOLDER}/ops.key", "--", f"echo ran >>{FOLDER}/ran")
    with open(f"{FOLDER}/ran") as file:
        if (count := len(file.readlines())) != len(SERVERS):
            raise Failure(f"the command has run {count} times")


def run():
    set_up()
    ending = threading.Event()
    callers = [threading.Thread(target=load, args=(ending,), daemon=True) for _ in range(4)]
    for caller in callers:
        caller.start()
    repeated = with_jobs(0, JOBS, [
        *restarts("restart", Daemon.stop, ["instance", "agent"], ["agent"]),
        ("rotate the key", lambda: SERVERS[1].agent.run("keys", "-rotate")),
        ("run a command on all servers", run_everywhere)])
    ending.set()
    for caller in callers:
        caller.join()
    say(f"{JOBS} jobs: none lost, {repeated} repeated. {answers.total()} requests {dict(answers)}, {len(errors)} failed")
    problems.extend([*errors[:10], *(["jobs were repeated"] if repeated else []),
                     *(["not all instances have answered"] if len(answers) < len(SERVERS) else [])])

    repeated = with_jobs(JOBS, JOBS // 2, restarts("kill", kill, ["instance"], ["agent"]))
    say(f"{JOBS // 2} jobs with kills: none lost, {repeated} repeated")
    with_deploys(2 * JOBS)
    if problems:
        raise Failure("\n".join(problems))


def main():
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    try:
        run()
    except Failure as failure:
        say(f"FAILED: {failure}\nThe logs are in {FOLDER}.")
        return 1
    finally:
        for server in SERVERS:
            kill(*server.parts.values())
    shutil.rmtree(FOLDER)
    say("Passed.")
    return 0


sys.exit(main())
