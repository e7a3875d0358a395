# A server that ends if a clock goes back or a wait ends early. It leaves a file for each wait that still ends
# when the monotonic clock is far ahead.
import ctypes, select, subprocess

MONOTONIC, WALL = (1, 4, 6, 7), (0, 5, 11)
START, libc = time.monotonic(), ctypes.CDLL(None)
TIMER = libc.timerfd_create(1, 0)


def clocks():
    before = [time.clock_gettime_ns(clock) for clock in MONOTONIC + WALL]
    select.select([], [], [], 0.02)
    after = [time.clock_gettime_ns(clock) for clock in MONOTONIC + WALL]
    assert all(old <= new for old, new, _ in zip(before, after, MONOTONIC))
    if before == after:
        open("stood-still", "w").close()


def sleep():
    end = time.monotonic_ns() + 10**7
    libc.clock_nanosleep(1, 1, (ctypes.c_long * 2)(*divmod(end, 10**9)), None)
    assert time.monotonic_ns() >= end


def event():
    end = time.monotonic_ns() + 10**7
    libc.sem_clockwait((ctypes.c_long * 4)(), 1, (ctypes.c_long * 2)(*divmod(end, 10**9)))
    assert time.monotonic_ns() >= end


def timer():
    libc.timerfd_settime(TIMER, 1, (ctypes.c_long * 4)(0, 0, *divmod(time.monotonic_ns() + 10**7, 10**9)), None)
    os.read(TIMER, 8)


def child():
    command = [sys.executable, "-Sc", "import time; time.sleep(0.1); print(time.monotonic_ns())"]
    assert time.monotonic_ns() <= int(subprocess.run(command, stdout=subprocess.PIPE).stdout or time.monotonic_ns())


def repeat(work):
    while True:
        is_far_ahead = time.monotonic() > START + 100
        work()
        if is_far_ahead:
            open(work.__name__, "w").close()


threading.excepthook = lambda failure: (sys.excepthook(*failure[:3]), os._exit(1))
for work in clocks, sleep, event, timer, child:
    threading.Thread(target=repeat, args=[work]).start()
serve(in_memory())
