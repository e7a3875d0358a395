"""Programs that change files and mounts before, between and after the checkpoints."""

import ctypes
import fcntl
import mmap
import os
import shutil
import socket
import stat
import sys
import threading
import zlib
from collections.abc import Callable
from pathlib import Path

from guest import attempt, child, libc, rest

READ_ONLY, REMOUNT, BIND, RECURSIVE, SLAVE, SHARED = 1, 1 << 5, 1 << 12, 1 << 14, 1 << 19, 1 << 20
NEW_MOUNTS, NEW_USERS = 1 << 17, 1 << 28
DETACH = 2
GETDENTS = 78
BOX = "/dev/shm/box"
PAGE = mmap.PAGESIZE
OPTIONS = "size=4g,nr_inodes=1m"


def rest_around(step: Callable[[], object]) -> None:
    """Runs the step between the two checkpoints."""
    timer = threading.Timer(0.5, step)
    timer.start()
    rest()
    timer.join()


def write(*paths: str) -> None:
    for path in map(Path, paths):
        path.parent.mkdir(parents=True, exist_ok=True)
        with path.open("a") as file:
            file.write(str(path))


def describe(file: int) -> tuple[object, ...]:
    status = os.fstat(file)
    content = zlib.crc32(os.pread(file, status.st_size, 0))
    return *status, status.st_blocks, content, attempt(os.lseek, file, 0, os.SEEK_HOLE)


def show(folder: str = ".") -> None:
    print(folder, *os.stat(folder), os.statvfs(folder).f_bfree)
    for entry in os.scandir(folder):
        print(entry.path, entry.inode(), *os.lstat(entry), attempt(os.readlink, entry))
        if entry.is_dir(follow_symlinks=False):
            show(entry.path)
        elif entry.is_file(follow_symlinks=False):
            with open(entry) as file:
                print(describe(file.fileno()), attempt(os.listxattr, entry))


def mount(source: str, target: str, flags: int = 0, kind: str = "tmpfs", options: str = OPTIONS) -> None:
    if not os.path.exists(target):
        os.makedirs(target)
    assert libc.mount(source.encode(), target.encode(), kind.encode(), flags, options.encode()) == 0, target


def unmount(target: str) -> None:
    assert libc.umount2(target.encode(), DETACH) == 0, target


def names() -> None:
    write("a/b/c/file", "a/linked", "gone", "becomes folder", "closed/file", "odd \n\\ name")
    os.link("a/linked", "second")
    os.symlink("/usr", "link")
    os.mkfifo("pipe")
    os.chmod("closed", 0o500)
    os.chmod("gone", 0o4751)
    os.setxattr("gone", "user.name", b"value")
    listener = socket.create_server("socket", family=socket.AF_UNIX)
    os.chmod("socket", 0o600)

    def change() -> None:
        show()
        os.rename("a/b", "b")
        os.rename("a", "b/c/a")
        for name in ["gone", "becomes folder", "link", "second"]:
            os.remove(name)
        write("becomes folder/file", "link/file")
        os.link("b/c/file", "third")

    rest_around(change)
    write("new", "third")
    show()
    listener.close()
    shutil.rmtree("b")
    os.symlink("/usr", "b")
    os.remove("socket")
    os.chmod("closed", 0)


def contents() -> None:
    files = [os.open(str(number), os.O_RDWR | os.O_CREAT) for number in range(6)]
    sparse, reserved, beyond, mapped, later, same_time = files
    os.pwrite(sparse, b"data", 50 * PAGE)
    os.posix_fallocate(reserved, 0, 40 * PAGE)
    assert libc.fallocate(beyond, 1, 0, 9 * PAGE) == 0
    for file in files:
        os.write(file, b"first")
    memory = mmap.mmap(mapped, 5)

    def change() -> None:
        show()
        memory[0] += 1
        with mmap.mmap(later, 5) as brief:
            brief[0] += 1
        for file in [sparse, reserved, beyond]:
            os.pwrite(file, b"more", memory[0] % 4 * 2 * PAGE + PAGE)
        os.pwrite(same_time, memory[:], 0)
        os.utime(same_time, (0, 0))

    rest_around(change)
    change()
    show()
    os.ftruncate(sparse, 2)


def unnamed() -> None:
    write("deleted", "replaced", "successor", "renamed")
    files = [os.open(name, os.O_RDWR | os.O_NOFOLLOW * (name == "renamed")) for name in sorted(os.listdir()) * 2]
    os.remove("deleted")
    os.rename("successor", "replaced")
    sealed = os.memfd_create("sealed", os.MFD_ALLOW_SEALING)
    temporary = os.open(".", os.O_TMPFILE | os.O_RDWR)
    files += [sealed, os.memfd_create("plain"), os.open("/proc/cpuinfo", os.O_RDONLY)]
    os.write(sealed, b"sealed")
    fcntl.fcntl(sealed, fcntl.F_ADD_SEALS, fcntl.F_SEAL_GROW)
    os.mkdir("folder")
    folder = os.open("folder", os.O_RDONLY)
    os.rmdir("folder")

    def change() -> None:
        for file in [*files, temporary]:
            print(describe(file), attempt(os.write, file, b"more"), attempt(fcntl.fcntl, file, fcntl.F_GET_SEALS))
        print([(os.readlink(f"/proc/self/fd/{file}"), fcntl.fcntl(file, fcntl.F_GETFL)) for file in [*files, folder]])

    rest_around(change)
    change()
    os.link(f"/proc/self/fd/{temporary}", "named", src_dir_fd=folder)
    os.rename("renamed", "other")
    show()


def enter_sandbox() -> None:
    user, group = os.getuid(), os.getgid()
    assert libc.unshare(NEW_USERS | NEW_MOUNTS) == 0
    for name, text in [("setgroups", "deny"), ("uid_map", f"{user} {user} 1"), ("gid_map", f"{group} {group} 1")]:
        Path("/proc/self", name).write_text(text)
    mount("", "/", SHARED | RECURSIVE)


def mounts(leaves_volume: bool = False) -> None:
    """A harness replaces the disk of a node, whose namespace only a descriptor keeps alive."""
    home = os.getcwd()

    def enter(namespace: int) -> None:
        assert libc.setns(namespace, NEW_MOUNTS) == 0
        os.chdir(home)

    def boot() -> None:
        mount("tmpfs", "nodes/data")
        write("nodes/data/volume/file")
        enter(node)
        mount("view/data/volume", "volume", BIND)
        mount("", "volume", REMOUNT | BIND | READ_ONLY)
        mount("text", "volume/file", BIND)
        enter(harness)

    def fail_power() -> None:
        enter(node)
        write("/dev/shm/own", "text", "data/new")
        print(attempt(write, "volume/new"), Path("/proc/self/mountinfo").read_text())
        show()
        show("/dev/shm")
        unmount("volume")
        enter(harness)
        unmount("nodes/data")
        write("nodes/data/below")
        show()

    enter_sandbox()
    write("nodes/data/below", "text")
    harness = os.open("/proc/self/ns/mnt", os.O_RDONLY)
    assert libc.unshare(NEW_MOUNTS) == 0
    node = os.open("/proc/self/ns/mnt", os.O_RDONLY)
    mount("", "/", SLAVE | RECURSIVE)
    mount("nodes", "view", BIND)
    mount("nodes/data", "data", BIND)
    mount("tmpfs", "/dev/shm")
    mount("tmpfs", "stage")
    write("stage/text")
    mount("stage/text", "text", BIND)
    unmount("stage")
    enter(harness)
    boot()
    if leaves_volume:
        rest()
        show()
        unmount("nodes/data")
        return
    child(0.5, fail_power, boot)
    rest()
    assert os.wait()[1] == 0
    fail_power()
    boot()
    fail_power()
    shutil.rmtree("nodes/data")
    mount("tmpfs", "left")
    mount("tmpfs", "left")


def volume_without_disk() -> None:
    mounts(leaves_volume=True)


def nodes_with_own_folders() -> None:
    """The namespace in which a folder was mounted ends, and Linux gives its number to the next one."""
    enter_sandbox()
    harness = os.open("/proc/self/ns/mnt", os.O_RDONLY)
    nodes = []
    for number in range(4):
        assert libc.setns(harness, NEW_MOUNTS) == 0 and libc.unshare(NEW_MOUNTS) == 0
        mount("", "/", SLAVE | RECURSIVE)
        mount("tmpfs", "/dev/shm")
        write(f"/dev/shm/{number}")
        assert libc.unshare(NEW_MOUNTS) == 0
        nodes.append(os.open("/proc/self/ns/mnt", os.O_RDONLY))
    rest()
    for node in nodes:
        assert libc.setns(node, NEW_MOUNTS) == 0
        write("/dev/shm/new")
        show("/dev/shm")


def in_box() -> None:
    """Runs outside of the simulation, and starts it in a folder with an overlay."""
    mount("tmpfs", "/dev/shm")
    shutil.copytree(Path(__file__).parent, BOX)
    os.chdir(BOX)
    write(*(f"image/{name}" for name in ["a/early", "a/late", "a/gone", "b/c/file", "lib/code", "d/file", "mapped"]))
    for path in Path("image").rglob("*"):
        os.utime(path, (5, 5))
    mount("whitewater", "layer")
    write("layer/upper/old", "layer/scratch/file", "layer/copy")
    for name in ["layer/upper/old", "layer/copy"]:
        os.utime(name, (7, 7))
    layers = f"lowerdir={BOX}/image,upperdir={BOX}/layer/upper,workdir={BOX}/layer/scratch"
    mount("overlay", "layer/merged", 0, "overlay", f"{layers},userxattr,xino=on")
    os.execvp(sys.argv[2], [word.replace(__file__, f"{BOX}/files.py") for word in sys.argv[2:]])


def overlay() -> None:
    os.chdir(f"{BOX}/layer/merged")
    write("a/early", "own/file", "deleted")
    os.remove("a/gone")
    files = [os.open(name, os.O_RDWR) for name in ["a/early", "own/file", "deleted", "mapped"]]
    os.remove("deleted")
    memory = mmap.mmap(files[-1], 0)
    # This map keeps its folder in the cache of the overlay.
    code = mmap.mmap(os.open("lib/code", os.O_RDONLY), 0, mmap.MAP_PRIVATE, mmap.PROT_READ)
    mount("tmpfs", "d/volume")
    show()

    def change() -> None:
        show()
        write("a/late", "lib/cache/file", "a/gone")
        shutil.rmtree("b")
        write("b/other")
        os.chmod("lib", stat.S_IRWXU)
        memory[0] += 1

    rest_around(change)
    show()
    print(code[:], [describe(file) for file in files], *os.stat("../copy"))
    write("old", "../copy", "new")
    print(*os.stat("old"), *os.stat("../copy"), *os.stat("new"))
    memory[0] += 1
    for folder in ["a", "own", "lib/cache"]:
        shutil.rmtree(folder)


def contents_in_overlay() -> None:
    """Only here does fallocate(2) reach the real kernel."""
    os.chdir(f"{BOX}/layer/merged/d")
    contents()


def file_of_machine() -> None:
    rest()
    write(f"{BOX}/image/new")


def private_map() -> None:
    write("code")
    with open("code") as file, mmap.mmap(file.fileno(), 0, mmap.MAP_PRIVATE, mmap.PROT_READ):
        rest()
    Path("code").write_text("other")


def mode_on_machine() -> None:
    path = Path(BOX, "image/mapped")
    path.read_text()
    rest()
    path.chmod(0o600)


def reserved_and_sparse() -> None:
    os.posix_fallocate(os.open(f"{BOX}/layer/merged/file", os.O_RDWR | os.O_CREAT), 9 * PAGE, PAGE)
    rest()


def old_listing() -> None:
    rest()
    libc.syscall(GETDENTS, os.open(".", os.O_RDONLY), ctypes.create_string_buffer(PAGE), PAGE)


def other_file_system() -> None:
    mount("ramfs", "other", 0, "ramfs", "")
    rest()


if sys.argv[1] != "in_box":
    os.mkdir("/var/tmp/files")
    os.chdir("/var/tmp/files")
if sys.argv[1] in ["names", "contents"]:
    # The first process sees other inode numbers than all others.
    child(1.5, show)
globals()[sys.argv[1]]()
