"""Installs packages from registries into a cache folder. It changes nothing else on the machine, and needs no root."""

import fcntl
import getpass
import hashlib
import re
import shutil
import subprocess
import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import IO

# The tests name this interpreter, so the wheels have to fit it.
PYTHON = "/usr/bin/python3"


class NotInstalled(Exception):
    pass


@dataclass(frozen=True)
class Installation:
    words: tuple[str, ...]
    # The folder of the bug.
    source: Path
    target: Path
    # An empty folder, which is deleted afterwards.
    work: Path
    log: IO[str]

    def run(self, *command: str | Path, folder: Path | None = None) -> None:
        subprocess.run(command, cwd=folder or self.work, stdin=subprocess.DEVNULL, stdout=self.log, stderr=self.log, check=True)


def from_pypi(job: Installation) -> None:
    job.run(PYTHON, "-m", "pip", "install", "--disable-pip-version-check", "--prefer-binary", "--target", job.target, *job.words)


def from_conda_forge(job: Installation) -> None:
    job.run("micromamba", "create", "-q", "-y", "--override-channels", "-c", "conda-forge", "-p", job.target, *job.words)


def from_debian(job: Installation) -> None:
    """Unpacks packages of a suite, without their dependencies."""
    suite, *names = job.words
    archive_name = "Debian-Security" if suite.endswith("-security") else "Debian"
    ask = ["apt-get", "indextargets", "--format", "$(REPO_URI)", f"Label: {archive_name}"]
    mirrors = subprocess.run(ask, capture_output=True, text=True, check=True).stdout.split()
    mirror = next(iter(mirrors), f"https://deb.debian.org/{archive_name.lower()}")
    state = job.target.parent.parent / "apt" / suite
    (state / "lists/partial").mkdir(parents=True, exist_ok=True)
    (state / "status").touch()
    (state / "sources.list").write_text(f"deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] {mirror} {suite} main\n")
    (state / "apt.conf").write_text(
        f'Dir {{ State "{state}"; State::status "{state}/status"; Cache "{state}"; }}\n'
        f'Dir::Etc {{ SourceList "{state}/sources.list"; SourceParts "-"; }}\n'
        f'APT::Sandbox::User "{getpass.getuser()}";\nAcquire::Languages "none";\n#clear APT::Update;\n'
    )
    job.run("apt-get", "-qq", "-c", state / "apt.conf", "update")
    job.run("apt-get", "-qq", "-c", state / "apt.conf", "download", *names)
    for archive in job.work.glob("*.deb"):
        job.run("dpkg-deb", "-x", archive, job.target)


def from_go(job: Installation) -> None:
    """Builds `bin/NAME`. `go install` would refuse a module that replaces others, as etcd's does."""
    name, module = job.words
    job.run("go", "mod", "init", "build")
    job.run("go", "get", module)
    job.run("go", "build", "-o", job.target / "bin" / name, module.partition("@")[0])


def from_maven(job: Installation) -> None:
    """Copies the jars of each GROUP:ARTIFACT:VERSION, with those that it needs."""
    form = "<groupId>{}</groupId><artifactId>{}</artifactId><version>{}</version>"
    needed = "".join(f"<dependency>{form.format(*word.split(':'))}</dependency>" for word in job.words)
    head = "<modelVersion>4.0.0</modelVersion>" + form.format("bench", "bench", 1)
    (job.work / "pom.xml").write_text(f"<project>{head}<dependencies>{needed}</dependencies></project>")
    job.run("mvn", "--batch-mode", "dependency:copy-dependencies", f"-DoutputDirectory={job.target}")


def from_command(job: Installation) -> None:
    job.target.mkdir()
    job.run(*job.words, job.target, folder=job.source)


INSTALLERS: dict[str, Callable[[Installation], None]] = {
    "pypi": from_pypi,
    "conda-forge": from_conda_forge,
    "debian": from_debian,
    "go": from_go,
    "maven": from_maven,
    "run": from_command,
}


@dataclass(frozen=True)
class Package:
    """A line such as `pypi rq==1.12.0 redis==4.6.0`."""

    installer: str
    words: tuple[str, ...]
    source: Path

    @staticmethod
    def parse(line: str, source: Path) -> Package:
        installer, *words = line.split()
        if installer not in INSTALLERS or not words:
            raise ValueError(f"`{line}` must have arguments, after one of: {', '.join(INSTALLERS)}")
        return Package(installer, tuple(words), source)

    def key(self) -> str:
        """Returns the name of its folder in the cache. That of a command changes with the files that it names."""
        line = " ".join((self.installer, *self.words))
        named = [self.source / word for word in self.words if self.installer == "run"]
        content = line.encode() + b"".join(path.read_bytes() for path in named if path.is_file())
        return f"{re.sub(r'[^A-Za-z0-9.]+', '-', line)[:48].strip('-.')}-{hashlib.sha256(content).hexdigest()[:8]}"

    def install(self, cache: Path) -> Path:
        """Returns its folder. A package of conda-forge cannot be moved, so a file beside it says that it is complete."""
        key, folder = self.key(), cache / "packages"
        target, done, log = folder / key, folder / f"{key}.done", folder / f"{key}.log"
        folder.mkdir(parents=True, exist_ok=True)
        with (folder / "lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if done.exists() and target.exists():
                return target
            done.unlink(missing_ok=True)
            shutil.rmtree(target, ignore_errors=True)
            try:
                with log.open("w") as output, tempfile.TemporaryDirectory() as work:
                    INSTALLERS[self.installer](Installation(self.words, self.source, target, Path(work), output))
            except OSError as error:
                raise NotInstalled(str(error)) from error
            except subprocess.CalledProcessError as error:
                raise NotInstalled(f"`{self.installer} {' '.join(self.words)}` failed; see {log}") from error
            done.touch()
        return target
