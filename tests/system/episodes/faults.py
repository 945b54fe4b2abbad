"""What ordinarily happens to a small cluster. After each fault, all machines that remain are running."""
import signal
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from cluster import Cluster, at_once
from harness import elapsed, pause, say
from machine import Machine


def restart(cluster: Cluster) -> None:
    with _stopped(cluster):
        cluster.nap(0, 12)


def restart_two(cluster: Cluster) -> None:
    machines = cluster.shuffled()[:2]
    for machine in machines:
        cluster.stop(machine)
        cluster.nap(0, 3)
    for machine in cluster.chance.sample(machines, len(machines)):
        cluster.nap(0, 4)
        cluster.start(machine)


def restart_in_turn(cluster: Cluster) -> None:
    _restart_each(cluster, cluster.shuffled(), longest_pause=1)


def restart_all(cluster: Cluster) -> None:
    _start_all(cluster, _stop_all(cluster))


def restart_all_with_new_addresses(cluster: Cluster) -> None:
    machines = _stop_all(cluster)
    for machine in machines:
        machine.move(next(cluster.spare_addresses))
    _start_all(cluster, machines)


def restart_all_with_new_machine(cluster: Cluster) -> None:
    _start_all(cluster, [*_stop_all(cluster), _add(cluster)])


def restart_all_with_new_disk(cluster: Cluster) -> None:
    pause(1)
    machines = _stop_all(cluster)
    cluster.chance.choice(machines).replace_disk()
    _start_all(cluster, machines)


def partition(cluster: Cluster) -> None:
    addresses = [machine.address for machine in cluster.shuffled()]
    count = cluster.chance.randint(1, len(addresses) - 1)
    one, other = ", ".join(addresses[:count]), ", ".join(addresses[count:])
    with _dropping(cluster, f"ip saddr {{ {one} }} ip daddr {{ {other} }}",
                   f"ip saddr {{ {other} }} ip daddr {{ {one} }}"):
        cluster.nap(2, 20)
        if cluster.chance.random() < 0.4 and cluster.retries_joins:
            restart(cluster)


def packet_loss(cluster: Cluster) -> None:
    with _dropping(cluster, f"meta protocol ip numgen random mod 100 < {cluster.chance.choice([10, 30, 50])}"):
        cluster.nap(8, 15)


def new_machine(cluster: Cluster) -> None:
    cluster.start(_add(cluster))


def new_disk(cluster: Cluster) -> None:
    with _stopped(cluster) as machine:
        cluster.nap(1, 8)
        machine.replace_disk()


def new_address(cluster: Cluster) -> None:
    with _stopped(cluster) as machine:
        cluster.nap(0, 8)
        machine.move(next(cluster.spare_addresses))


def other_seeds(cluster: Cluster) -> None:
    with _stopped(cluster):
        cluster.nap(2, 8)
        cluster.seeds = cluster.shuffled()[:cluster.chance.randint(1, 2)]


def replace_seed(cluster: Cluster) -> None:
    cluster.stop(cluster.seeds[0])
    cluster.seeds[0].life.is_over = True
    others = cluster.live()
    cluster.seeds[0] = _add(cluster)
    cluster.start(cluster.seeds[0])
    cluster.nap(0, 4)
    _restart_each(cluster, others, longest_pause=3)


def full_disk(cluster: Cluster) -> None:
    machine = cluster.chance.choice(cluster.live())
    machine.fill_disk()
    cluster.nap(8, 20)
    if cluster.chance.random() < 0.6:
        cluster.stop(machine)
        cluster.nap(1, 5)
        cluster.start(machine)
        cluster.nap(2, 8)
    machine.free_disk()


def freeze(cluster: Cluster) -> None:
    machine = cluster.chance.choice(cluster.live())
    with _separated(cluster, f"freeze {machine}"):
        machine.process.send_signal(signal.SIGSTOP)
        cluster.nap(3, 20)
        machine.process.send_signal(signal.SIGCONT)


# Restarts are twice as likely as the others.
FAULTS: list[Callable[[Cluster], None]] = [
    restart, restart, restart_two, restart_in_turn, restart_all, restart_all, restart_all_with_new_addresses,
    restart_all_with_new_machine, restart_all_with_new_disk, partition, packet_loss, new_machine, new_disk,
    new_address, other_seeds, replace_seed, full_disk, freeze,
]


def _add(cluster: Cluster) -> Machine:
    machine = cluster.add()
    cluster.begin_sending(machine)
    return machine


@contextmanager
def _stopped(cluster: Cluster) -> Iterator[Machine]:
    machine = cluster.chance.choice(cluster.live())
    cluster.stop(machine)
    yield machine
    cluster.start(machine)


def _restart_each(cluster: Cluster, machines: list[Machine], longest_pause: float) -> None:
    for machine in machines:
        cluster.stop(machine)
        cluster.nap(0, longest_pause)
        cluster.start(machine)
        cluster.nap(0, 2)


def _stop_all(cluster: Cluster) -> list[Machine]:
    machines = cluster.shuffled()
    if cluster.chance.random() < 0.5:
        how = cluster.chance.choice([signal.SIGKILL, signal.SIGINT])
        at_once(lambda machine: machine.shut_down(how), machines)
    else:
        for machine in machines:
            cluster.stop(machine)
            cluster.nap(0, 3)
    return machines


def _start_all(cluster: Cluster, machines: list[Machine]) -> None:
    cluster.chance.shuffle(machines)
    if cluster.chance.random() < 0.3:
        at_once(cluster.start, machines)
    else:
        for machine in machines:
            cluster.start(machine)
            cluster.nap(0, 4)


@contextmanager
def _separated(cluster: Cluster, how: str) -> Iterator[None]:
    say(how)
    began_at = elapsed()
    yield
    say(f"end of: {how}")
    cluster.await_whole()
    cluster.ledger.separations.append((began_at, elapsed()))


@contextmanager
def _dropping(cluster: Cluster, *matches: str) -> Iterator[None]:
    with _separated(cluster, f"drop {' and '.join(matches)}"):
        cluster.network.drop(*matches)
        yield
        cluster.network.heal()
