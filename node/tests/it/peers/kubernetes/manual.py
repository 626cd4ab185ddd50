"""Reads values and commands from the manual's Kubernetes page, and applies them to a simulated release."""

import re
import shlex
import shutil
import subprocess
from typing import Any

import helm
from controllers import Release
from kit import BINARY, DEPLOY, FOLDER

PAGE = (DEPLOY / "manual/operations/kubernetes.md").read_text()


def section(heading: str) -> str:
    (text,) = (part for part in re.split(r"^#+ ", PAGE, flags=re.M) if part.startswith(f"{heading}\n"))
    return text


def values(heading: str, word: str) -> dict[str, Any]:
    """Returns the one block of values under a heading that contains `word`."""
    (block,) = (text for text in re.findall(r"```yaml values\n(.*?)```", section(heading), re.S) if word in text)
    return helm.documents(block)[0]


def follow(release: Release, heading: str, words: str = "", pod: str | None = None) -> str:
    """Runs the commands under a heading that contain `words`. `pod` replaces the example's. Returns their output."""
    lines = [line for line in re.findall(r"^\$ (.*)", section(heading), re.M) if words in line]
    assert lines, f"{heading}: no command with {words!r}"
    if pod:
        lines = [re.sub(r"only1mcp-\d+", pod, line) for line in lines]
    return Kubectl(release).run_all(lines)


class Kubectl:
    """The few commands that the procedures use. Any other fails the test."""

    def __init__(self, release: Release) -> None:
        self.release = release
        # Kubernetes keeps a deleted claim until its pod is gone.
        self.terminating: set[str] = set()

    def run_all(self, lines: list[str]) -> str:
        output = "".join(map(self.run, lines))
        assert not self.terminating, f"pods still use {self.terminating}"
        return output

    def run(self, line: str) -> str:
        ordinals = {pod.name: ordinal for ordinal, pod in self.release.pods.items()}
        match shlex.split(line, comments=True):
            case ["kubectl", "delete", "pvc", *args, "--wait=false"]:
                names = set(args) - {"--ignore-not-found"}
                self.terminating = {name for name in names if (FOLDER / "claims" / name).exists()}
                assert self.terminating == names or "--ignore-not-found" in args, f"a claim is missing: {line}"
            case ["kubectl", "delete", "pod", name]:
                self.replace_pod(ordinals[name])
            case ["kubectl", "create", "secret", "generic", name, *sources]:
                files = [source.removeprefix("--from-file=") for source in sources]
                self.release.api.put_secret(name, {file: (FOLDER / file).read_text() for file in files})
            case ["kubectl", "delete", "secret", name]:
                del self.release.api.objects["Secret", name]
            case ["kubectl", "exec", name, "--", "only1mcp", *args]:
                pod = self.release.pods[ordinals[name]]
                command = pod.command(*pod.spec["containers"]) | {"args": [BINARY, *args]}
                return subprocess.run(**command, stdout=subprocess.PIPE, text=True, check=True).stdout
            case _:
                raise AssertionError(f"not simulated: {line}")
        return ""

    def replace_pod(self, ordinal: int) -> None:
        pod = self.release.pods[ordinal]
        # A node without its disk cannot shut down in order.
        pod.kill()
        self.release.forget(ordinal)
        for name in [name for name in self.terminating if name.endswith(f"-{pod.name}")]:
            shutil.rmtree(FOLDER / "claims" / name)
            self.terminating.remove(name)
        self.release.scale()
