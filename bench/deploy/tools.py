"""The one-script deploy and the way back, with each tool. Both work in the current directory, which has app.tar.gz."""
import json
import os
import re
import shlex
import shutil
from pathlib import Path

from fleet import Fleet

HERE = Path(__file__).resolve().parent
RECIPE = (HERE.parents[1] / "docs/deploys.md").read_text().split("```bash deploy\n")[1]


def write_script() -> None:
    """Writes the recipe's script without its pause, which would hide the tools' time, and without systemd."""
    lines = re.search(r"<<'END'\n(.*?)^END", RECIPE, re.DOTALL | re.MULTILINE)[1].splitlines(keepends=True)
    Path("deploy.sh").write_text("".join(line for line in lines if not re.search("sleep|systemd|systemctl", line)))


def recipe_command() -> list[str]:
    """The recipe's command for the version v1, without its pause."""
    line = re.search(r"^serf deploy .*\\\n.*", RECIPE, re.MULTILINE)[0].replace("\\\n", "")
    return [word for word in shlex.split(line) if not word.startswith("-pause=")]


class Serf:
    def __init__(self, fleet: Fleet) -> None:
        self._fleet = fleet
        os.environ["SERF_RPC_ADDR"] = f"ssh://{fleet.servers[0].name}"
        self.name = re.search(r"Serf\.Native \d+\.\d+", fleet.run("serf", "version"))[0]

    def deploy(self, version: str) -> None:
        self._fleet.run(*[version if word == "v1" else word for word in recipe_command()])

    def return_to(self, version: str) -> None:
        self._fleet.run("serf", "rollback", "app", version)


class Ansible:
    def __init__(self, fleet: Fleet) -> None:
        self._fleet = fleet
        self._check = next(word for word in recipe_command() if word.startswith("-check=")).removeprefix("-check=")
        shutil.copy(HERE / "playbook.yml", ".")
        os.environ["ANSIBLE_CONFIG"] = shutil.copy(HERE / "ansible.cfg", Path.cwd())
        Path("inventory").write_text("[web]\n" + "".join(f"{server.name}\n" for server in fleet.servers))
        self.name = "Ansible " + re.search(r"core ([\d.]+)", fleet.run("ansible-playbook", "--version"))[1]

    def deploy(self, version: str) -> None:
        self._play(version)

    def return_to(self, version: str) -> None:
        self._play(version, "--skip-tags=upload")

    def _play(self, version: str, *flags: str) -> None:
        variables = json.dumps({"version": version, "check": self._check})
        self._fleet.run("ansible-playbook", "playbook.yml", f"--extra-vars={variables}", *flags)
