"""Programs that lock files on two mounts. Usage: locks.py SCENARIO DIRECTORY_ON_A DIRECTORY_ON_B [PID_OF_MOUNT_A]"""
import errno, fcntl, mmap, os, signal, sqlite3, struct, sys, threading, time, traceback
from contextlib import closing, suppress

SCENARIO, A, B = sys.argv[1:4]
SHARED, EXCLUSIVE, UNLOCKED = fcntl.F_RDLCK, fcntl.F_WRLCK, fcntl.F_UNLCK
FLOCK = "hhqqi4x"


def same(found, expected):
    assert found == expected, f"found {found!r}, expected {expected!r}"


def outcome(call, *inputs):
    try:
        call(*inputs)
        return "ok"
    except OSError as error:
        return errno.errorcode[error.errno].replace("EDEADLOCK", "EDEADLK")


def lock(fd, kind, start=0, length=0, call=fcntl.F_SETLK):
    return outcome(fcntl.fcntl, fd, call, struct.pack(FLOCK, kind, 0, start, length, 0))


def blocker(fd, kind, start=0, length=0):
    found, _, start, length, _ = struct.unpack(FLOCK, fcntl.fcntl(fd, fcntl.F_GETLK, struct.pack(FLOCK, kind, 0, start, length, 0)))
    return None if found == UNLOCKED else (found, start, length)


def flock(fd, kind):
    return outcome(fcntl.flock, fd, kind | fcntl.LOCK_NB)


def both(name, content=b"", flags=os.O_RDWR):
    with open(f"{A}/{name}", "wb") as file:
        file.write(content)
    return os.open(f"{A}/{name}", flags), os.open(f"{B}/{name}", flags)


def start(work, *inputs):
    pid = os.fork()
    if pid == 0:
        try:
            work(*inputs)
            os._exit(0)
        except BaseException as error:
            traceback.print_exc()
            print(getattr(error, "sqlite_errorname", ""), file=sys.stderr, flush=True)
            os._exit(1)
    return pid


def finish(*pids):
    same([os.waitpid(pid, 0)[1] for pid in pids], [0] * len(pids))


def content(path):
    with open(path, "rb") as file:
        return file.read()


def whole_files():
    # Both mounts create the file, as `exec 9>file` does.
    a, b = (os.open(f"{top}/f", os.O_WRONLY | os.O_CREAT | os.O_TRUNC) for top in (A, B))
    same([flock(a, fcntl.LOCK_EX), flock(b, fcntl.LOCK_EX), flock(b, fcntl.LOCK_SH), lock(b, EXCLUSIVE)], ["ok", "EAGAIN", "EAGAIN", "ok"])
    same([flock(a, fcntl.LOCK_SH), flock(b, fcntl.LOCK_SH), flock(b, fcntl.LOCK_EX)], ["ok", "ok", "EAGAIN"])
    os.close(a)
    same(flock(b, fcntl.LOCK_EX), "ok")


def ranges():
    a, b = both("f", b"." * 30)
    same([lock(a, EXCLUSIVE, 0, 10), lock(b, EXCLUSIVE, 9, 5), lock(b, EXCLUSIVE, 10, 10)], ["ok", "EAGAIN", "ok"])
    same([blocker(b, SHARED, 5, 1), blocker(a, SHARED, 15), blocker(a, EXCLUSIVE, 20)], [(EXCLUSIVE, 0, 10), (EXCLUSIVE, 10, 10), None])
    os.pwrite(a, b"a" * 10, 0)
    os.pwrite(b, b"b" * 10, 10)
    same([lock(a, UNLOCKED), lock(b, UNLOCKED), lock(a, SHARED)], ["ok"] * 3)
    same(os.pread(a, 99, 0), b"a" * 10 + b"b" * 10 + b"." * 10)
    # Closing any descriptor ends a process's locks, but not an OFD lock.
    same([lock(a, EXCLUSIVE, 100, 1, fcntl.F_OFD_SETLK), lock(a, UNLOCKED), lock(a, EXCLUSIVE, 100, 1, fcntl.F_OFD_SETLK)], ["EAGAIN", "ok", "ok"])
    same(lock(a, EXCLUSIVE, 0, 10), "ok")
    os.close(os.open(f"{A}/f", os.O_RDONLY))
    same([lock(b, EXCLUSIVE, 0, 10), lock(b, EXCLUSIVE, 100, 1)], ["ok", "EAGAIN"])
    os.close(a)
    same(lock(b, EXCLUSIVE), "ok")


def waits():
    a, b = both("f")
    same(lock(a, EXCLUSIVE), "ok")

    def ring(*_):
        raise TimeoutError(errno.ETIMEDOUT, "the alarm has rung")

    signal.signal(signal.SIGALRM, ring)
    signal.setitimer(signal.ITIMER_REAL, 0.5)
    same(lock(b, EXCLUSIVE, call=fcntl.F_SETLKW), "ETIMEDOUT")
    killed = start(lock, b, EXCLUSIVE, 0, 0, fcntl.F_SETLKW)
    time.sleep(0.3)
    os.kill(killed, signal.SIGKILL)
    os.waitpid(killed, 0)
    # More calls wait than a mount serves at a time.
    results = []
    threads = [threading.Thread(target=lambda: results.append(lock(b, SHARED, call=fcntl.F_SETLKW))) for _ in range(600)]
    for thread in threads:
        thread.start()
    same([os.listdir(B), results, lock(a, UNLOCKED)], [["f"], [], "ok"])
    for thread in threads:
        thread.join()
    same(results, ["ok"] * 600)


def counter():
    both("f", b"0")

    def count(top):
        fd = os.open(f"{top}/f", os.O_RDWR)
        for _ in range(10):
            fcntl.flock(fd, fcntl.LOCK_EX)
            os.pwrite(fd, b"%d" % (int(os.pread(fd, 20, 0)) + 1), 0)
            fcntl.flock(fd, fcntl.LOCK_UN)

    finish(*[start(count, top) for top in (A, A, B, B)])
    same([content(f"{A}/f"), os.listdir(B)], [b"40", ["f"]])


def mappings():
    a, b = both("f", b"." * 4096)
    same(lock(a, EXCLUSIVE, 0, 1), "ok")
    pages = mmap.mmap(a, 4096)
    pages[:5] = b"first"
    same([lock(b, SHARED, 100, 1), lock(a, UNLOCKED), lock(b, SHARED, 100, 1)], ["EAGAIN", "ok", "ok"])
    same([os.pread(b, 5, 0), lock(a, SHARED, 0, 1)], [b"first", "EAGAIN"])
    os.pwrite(b, b"later", 0)
    same([lock(b, UNLOCKED), lock(a, SHARED, 0, 1), pages[:5]], ["ok", "ok", b"later"])


def names():
    a, b = both("f")
    same(flock(a, fcntl.LOCK_EX), "ok")
    os.rename(f"{A}/f", f"{A}/g")
    renamed = os.open(f"{B}/g", os.O_RDWR)
    same(flock(renamed, fcntl.LOCK_EX), "EAGAIN")
    os.unlink(f"{A}/g")
    same(flock(os.open(f"{A}/g", os.O_RDWR | os.O_CREAT), fcntl.LOCK_EX), "ok")
    same([flock(renamed, fcntl.LOCK_EX), flock(a, fcntl.LOCK_UN), flock(renamed, fcntl.LOCK_EX)], ["EAGAIN", "ok", "ok"])
    assert os.fstat(renamed).st_ino != os.stat(f"{B}/g").st_ino


def database(mode, synchronous):
    path = f"{mode}-{synchronous}.db"

    def connect(top):
        db = sqlite3.connect(f"{top}/{path}", isolation_level=None, timeout=120)
        db.executescript(f"pragma journal_mode={mode}; pragma synchronous={synchronous}")
        return closing(db)

    def insert(top, writer):
        for round in range(2):
            with connect(top) as db:
                for row in range(2):
                    db.execute("insert into t values (?, randomblob(3000))", (f"{writer}.{round}.{row}",))

    with connect(A) as db:
        db.execute("create table t (id primary key, body)")
    finish(*[start(insert, top, writer) for writer, top in enumerate((A, B, B))])
    with connect(B) as db:
        same(db.execute("select count(*), (select * from pragma_integrity_check) from t").fetchone(), (12, "ok"))
    same([name for name in os.listdir(A) if "conflict" in name], [])


def rollback_journals():
    for mode, synchronous in ("delete", "full"), ("truncate", "normal"), ("persist", "off"), ("memory", "off"), ("off", "off"):
        database(mode, synchronous)


def write_ahead_log():
    for synchronous in "full", "normal", "off":
        database("wal", synchronous)


def opened_around_a_change():
    """Two descriptors of one mount get different inodes if another mount changes the file between their opens."""
    for name in "db", "db-wal":
        os.close(os.open(f"{A}/{name}", os.O_WRONLY | os.O_CREAT))
    first = [os.open(f"{B}/{name}", os.O_RDWR) for name in ("db", "db-wal")]
    for name in "db", "db-wal":
        with open(f"{A}/{name}", "ab") as file:
            file.write(b"old")
    second = [os.open(f"{B}/{name}", os.O_RDWR) for name in ("db", "db-wal")]
    index = os.open(f"{B}/db-shm", os.O_RDWR | os.O_CREAT)
    fcntl.lockf(index, fcntl.LOCK_SH, 1, 128)
    for size, (writers, readers) in enumerate([(first, second), (second, first)] * 2, start=1):
        content = str(size).encode() * 5000 * size
        fcntl.lockf(index, fcntl.LOCK_EX, 1, 120)
        for fd in writers:
            os.pwrite(fd, content, 0)
        fcntl.lockf(index, fcntl.LOCK_UN, 1, 120)
        fcntl.lockf(index, fcntl.LOCK_SH, 1, 124)
        same([os.pread(fd, 30_000, 0) == content for fd in readers], [True, True])
        fcntl.lockf(index, fcntl.LOCK_UN, 1, 124)
    for fd in index, *first, *second:
        os.close(fd)
    same(sorted(os.listdir(A)), ["db", "db-shm", "db-wal"])


def new_database():
    a, b = (sqlite3.connect(f"{top}/db", isolation_level=None) for top in (A, B))
    a.execute("create table t (n)")
    b.execute("insert into t values (1)")
    same(a.execute("select count(*) from t").fetchone(), (1,))


def takeover(stop):
    a, b = both("f", b"first\n", os.O_RDWR | os.O_APPEND)
    same(flock(a, fcntl.LOCK_EX), "ok")
    os.kill(int(sys.argv[4]), stop)
    began = time.monotonic()
    same(flock(b, fcntl.LOCK_EX), "EAGAIN")
    fcntl.flock(b, fcntl.LOCK_EX)
    assert time.monotonic() - began < 30
    os.write(b, b"second\n")
    os.close(b)
    return a


def frozen():
    try:
        a = takeover(signal.SIGSTOP)
    finally:
        os.kill(int(sys.argv[4]), signal.SIGCONT)
    with suppress(OSError):
        os.write(a, b"too late\n")
    same([outcome(os.fsync, a), outcome(os.close, a), content(f"{B}/f")], ["EIO", "EIO", b"first\nsecond\n"])
    same(flock(os.open(f"{A}/f", os.O_RDWR), fcntl.LOCK_EX), "ok")


def killed():
    takeover(signal.SIGKILL)


def local():
    a, b = both("f", flags=os.O_RDONLY)
    same([flock(a, fcntl.LOCK_EX), flock(b, fcntl.LOCK_EX)], ["ok", "ok"])
    same(flock(os.open(f"{B}/f", os.O_RDONLY), fcntl.LOCK_EX), "EAGAIN")


globals()[SCENARIO]()
