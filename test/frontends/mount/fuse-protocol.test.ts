/** The kernel's protocol without a kernel: requests are built by hand from linux/fuse.h, and replies are read the same way. */
import { describe, expect, test } from "bun:test";
import { constants } from "node:os";
import { parseMountTable } from "../../../src/adapters/runtime/mount-table.ts";
import { AssertionFailed } from "../../../src/core/base/errors.ts";
import { MountError } from "../../../src/frontends/mount/errors.ts";
import { requireFuse } from "../../../src/frontends/mount/fuse/attach.ts";
import { Intake, LARGE_REQUESTS_MAX, REQUESTS_MAX } from "../../../src/frontends/mount/fuse/intake.ts";
import { hasEndingSignal } from "../../../src/frontends/mount/fuse/processes.ts";
import { encodeInvalidation } from "../../../src/frontends/mount/fuse/replies.ts";
import { Op } from "../../../src/frontends/mount/fuse/requests.ts";
import { Session } from "../../../src/frontends/mount/fuse/session.ts";

const E = constants.errno;
const CALLER = { uid: 1000, gid: 100, pid: 77 };
const [O_WRONLY, O_RDWR, O_EXCL, O_TRUNC, O_APPEND, O_DSYNC] = [1, 2, 0o200, 0o1000, 0o2000, 0o10000];
const STAT = {
  node: 5,
  inode: 0xfedcba9876543210n,
  type: "file",
  mode: 0o640,
  links: 1,
  sizeBytes: 5 * 2 ** 32 + 1,
  uid: 7,
  gid: 8,
  modified: { ms: 1_700_000_000_123, ns: 456_789 },
  changedAtMs: 1_800_000_000_500,
  validMs: 1_250,
};

/** A number is 32 bits, a bigint 64, and a string ends with a zero. */
function pack(...fields) {
  return Buffer.concat(
    fields.map((field) => {
      if (typeof field === "number") return Buffer.from(Uint32Array.of(field).buffer);
      if (typeof field === "bigint") return Buffer.from(BigInt64Array.of(field).buffer);
      return typeof field === "string" ? Buffer.from(`${field}\0`) : field;
    }),
  );
}

const settled = () => new Promise((resolve) => setImmediate(resolve));

/** A session whose file system has these methods, and records all calls. Other methods do nothing. */
function served(methods = {}) {
  const world = { calls: [], replies: [], lines: [], timers: [], notices: [], refuses: false, isInterrupted: true, nowMs: 0 };
  const record =
    (name) =>
    (...args) => {
      world.calls.push([name, ...args]);
      return methods[name]?.(...args);
    };
  const session = new Session({
    files: new Proxy({}, { get: (_, name) => (name === "locks" ? methods.locks : record(name)) }),
    kernel: { invalidate: async (...args) => void world.notices.push(args) },
    processes: {
      closer: (pid) => ({ pid }),
      isInterrupted: async () => world.isInterrupted,
    },
    runtime: {
      clock: { monotonicMs: () => world.nowMs },
      timers: { after: (_, run) => world.timers.push(run) },
      log: { warn: (message, fields) => world.lines.push({ message, ...fields }) },
    },
    send: (parts) => {
      const bytes = Buffer.concat(parts);
      expect(bytes.readUInt32LE(0)).toBe(bytes.length);
      world.replies.push({ unique: bytes.readBigUInt64LE(8), errno: 0 - bytes.readInt32LE(4), body: bytes.subarray(16) });
      return !world.refuses;
    },
  });
  let unique = 0n;
  /** Resolves with the reply when the request has ended. The first request has the number 2. */
  const ask = async (op, ...fields) => {
    unique += 2n;
    const [own, body] = [unique, pack(...fields)];
    await session.take(pack(40 + body.length, op, own, 3n, CALLER.uid, CALLER.gid, CALLER.pid, 0, body));
    return world.replies.find((reply) => reply.unique === own);
  };
  const elapse = async () => {
    for (const run of world.timers.splice(0)) run();
    await settled();
  };
  return Object.assign(world, { ask, elapse, named: (name) => world.calls.filter(([one]) => one === name) });
}

const writing = (how, flags) => [Op.WRITE, 9n, 2n ** 33n, 3, how, 0n, flags, 0, Buffer.from("abc")];
const setting = (valid, { seconds = 0n, ns = 0 } = {}) => [
  ...[Op.SETATTR, valid, 0, 9n, 2n ** 32n, 0n, 0n, seconds, 0n],
  ...[0, ns, 0, 0o104755, 0, 11, 12, 0],
];

describe("the start", () => {
  test("takes the features that it needs, and never the write-back cache", async () => {
    const { body } = await served().ask(Op.INIT, 7, 45, 131_072, 0x7fffffff, 0xffffffff);
    const bits = [...Array(32).keys()].filter((bit) => body.readUInt32LE(12) & (1 << bit));
    expect(bits).toEqual([0, 3, 5, 12, 13, 18, 22, 28, 30]);
    expect([0, 4, 8, 20, 32].map((at) => body.readUInt32LE(at))).toEqual([7, 39, 131_072, 2 ** 20, 16]);
    expect(body.readUInt16LE(28)).toBe(256);
  });

  test("takes over fcntl and flock locks only if the mount shares them", async () => {
    const { body } = await served({ locks: {} }).ask(Op.INIT, 7, 45, 131_072, 0b100_0000_0010);
    expect(body.readUInt32LE(12)).toBe(0b100_0000_0010);
  });

  test("asks an old kernel for nothing that it does not offer", async () => {
    const { body } = await served().ask(Op.INIT, 7, 26, 131_072, 0b1001);
    expect([4, 12, 32].map((at) => body.readUInt32LE(at))).toEqual([26, 0b1001, 0]);
  });

  test("is refused on other systems, with what to use instead", () => {
    const refusal = { code: "BAD_USAGE", details: { hint: expect.stringContaining("qdfs sync") } };
    expect(() => requireFuse("darwin")).toThrow(expect.objectContaining(refusal));
  });
});

describe("names and attributes", () => {
  test("an entry has every field in its place", async () => {
    const mount = served({ lookUp: () => STAT });
    const { body } = await mount.ask(Op.LOOKUP, "\ufeffnaïve");
    expect(mount.calls).toEqual([["lookUp", 3, "\ufeffnaïve", CALLER]]);
    const sizes = [BigInt(STAT.sizeBytes), 5n * 2n ** 23n + 1n];
    const times = [1_700_000_000n, 1_700_000_000n, 1_800_000_000n, 123_456_789, 123_456_789, 500_000_000];
    expect(body).toEqual(pack(5n, 0n, 1n, 1n, 250e6, 250e6, STAT.inode, ...sizes, ...times, 0o100640, 1, 7, 8, 0, 131_072, 0));
  });

  test("a missing name is an error without a line in the log, so the kernel does not keep it", async () => {
    const mount = served({ lookUp: () => Promise.reject(new MountError("ENOENT")) });
    expect(await mount.ask(Op.LOOKUP, "a")).toMatchObject({ errno: E.ENOENT, body: Buffer.alloc(0) });
    expect(mount.lines).toEqual([]);
  });

  test("a time before 1970 goes both ways", async () => {
    const mount = served({ setAttributes: (_, { modified }) => ({ ...STAT, modified }) });
    const { body } = await mount.ask(...setting(32, { seconds: -2n, ns: 250_000_007 }));
    expect(mount.calls).toEqual([["setAttributes", 3, { modified: { ms: -1_750, ns: 7 } }, undefined]]);
    expect([body.readBigInt64LE(16 + 32), body.readUInt32LE(16 + 52)]).toEqual([-2n, 250_000_007]);
  });

  test("only the valid fields of a change count, and the time of access changes nothing", async () => {
    const mount = served({ setAttributes: () => STAT, stat: () => STAT });
    for (const valid of [1 | 2 | 4, 8 | 32 | 256 | 64, 16]) await mount.ask(...setting(valid));
    expect(mount.calls).toEqual([
      ["setAttributes", 3, { mode: 0o4755, uid: 11, gid: 12 }, undefined],
      ["setAttributes", 3, { sizeBytes: 2 ** 32, modified: "now" }, 9],
      ["setAttributes", 3, {}, undefined],
    ]);
  });

  test.each([
    ["a name that is not UTF-8", E.EILSEQ, [Op.MKDIR, 0o755, 0, Buffer.of(0x61, 0xff, 0)]],
    ["such a new name", E.EILSEQ, [Op.RENAME, 1n, "a", Buffer.of(0xed, 0xa0, 0x80, 0)]],
    ["a name of 256 bytes", E.ENAMETOOLONG, [Op.LOOKUP, "é".repeat(128)]],
    ["a hard link", E.EPERM, [Op.LINK, 5n, "a"]],
    ["a FIFO", E.EPERM, [Op.MKNOD, 0o010644, 0, 0, 0, "a"]],
    ["a socket", E.EPERM, [Op.MKNOD, 0o140644, 0, 0, 0, "a"]],
    ["an exchange", E.EINVAL, [Op.RENAME2, 1n, 2, 0, "a", "b"]],
    ["a whiteout", E.EINVAL, [Op.RENAME2, 1n, 4, 0, "a", "b"]],
    ["punching a hole", E.ENOTSUP, [Op.FALLOCATE, 9n, 0n, 1n, 3, 0]],
    ["reading a capability", E.ENOTSUP, [Op.GETXATTR, 0, 0, "security.capability"]],
    ["setting an ACL", E.ENOTSUP, [Op.SETXATTR, 1, 0, "system.posix_acl_access", Buffer.of(1)]],
    ["an ioctl", E.ENOTTY, [Op.IOCTL]],
    ["an unknown request", E.ENOSYS, [999]],
  ])("%s is refused at once", async (_, errno, request) => {
    const mount = served();
    expect((await mount.ask(...request)).errno).toBe(errno);
    expect(mount.calls).toEqual([]);
  });

  test("a rename says whether it may replace, and a link's target may be any bytes", async () => {
    const mount = served({ makeLink: () => STAT });
    await mount.ask(Op.RENAME, 4n, "é", "b");
    await mount.ask(Op.RENAME2, 4n, 1, 0, "a", "x".repeat(255));
    await mount.ask(Op.SYMLINK, "é", Buffer.of(0xff, 0x2f, 0));
    expect(mount.calls).toEqual([
      ["rename", 3, "é", 4, "b", true],
      ["rename", 3, "a", 4, "x".repeat(255), false],
      ["makeLink", 3, "é", Uint8Array.of(0xff, 0x2f), CALLER],
    ]);
  });

  test("forgetting gets no reply", async () => {
    const mount = served();
    await mount.ask(Op.FORGET, 2n);
    await mount.ask(Op.BATCH_FORGET, 2, 0, 5n, 1n, 6n, 7n);
    expect(mount.calls.map((call) => call.join())).toEqual(["forget,3,2", "forget,5,1", "forget,6,7"]);
    expect(mount.replies).toEqual([]);
  });

  test("an extended attribute gives its size, its value, or ERANGE", async () => {
    const mount = served({ getXattr: () => Buffer.from("red"), listXattrs: () => ["user.a", "user.b"] });
    expect((await mount.ask(Op.GETXATTR, 0, 0, "user.a")).body).toEqual(pack(3, 0));
    expect((await mount.ask(Op.GETXATTR, 3, 0, "user.a")).body.toString()).toBe("red");
    expect((await mount.ask(Op.GETXATTR, 2, 0, "user.a")).errno).toBe(E.ERANGE);
    expect((await mount.ask(Op.LISTXATTR, 99, 0)).body).toEqual(pack("user.a", "user.b"));
    await mount.ask(Op.SETXATTR, 2, 2, "user.a", Buffer.of(0, 1));
    expect(mount.calls.at(-1)).toEqual(["setXattr", 3, "user.a", Uint8Array.of(0, 1), "replace"]);
  });
});

describe("open files", () => {
  test.each([
    ["reading needs no flush", 0, true, 2 | 32],
    ["writing goes through the kernel's pages", O_RDWR, true, 2],
    ["appending does not", O_WRONLY | O_APPEND, false, 1],
  ])("%s", async (_, flags, keepsPages, expected) => {
    const { body } = await served({ open: () => ({ handle: 9, keepsPages }) }).ask(Op.OPEN, flags, 0);
    expect(body).toEqual(pack(9n, expected, 0));
  });

  test("a creation passes its flags and its mode on", async () => {
    const mount = served({ create: () => ({ handle: 9, keepsPages: false, stat: STAT }) });
    const { body } = await mount.ask(Op.CREATE, O_WRONLY | O_EXCL, 0o100600, 0, 0, "a");
    expect(mount.calls).toEqual([
      ["create", 3, "a", 0o600, { writes: true, appends: false, truncates: false, isExclusive: true }, CALLER],
    ]);
    expect(body.subarray(128)).toEqual(pack(9n, 0, 0));
  });

  test("mknod makes a regular file, and leaves it closed", async () => {
    const mount = served({ create: () => ({ handle: 9, keepsPages: false, stat: STAT }) });
    expect((await mount.ask(Op.MKNOD, 0o100600, 0, 0, 0, "a")).body).toHaveLength(128);
    expect(mount.calls).toMatchObject([
      ["create", 3, "a", 0o600, { isExclusive: true }, CALLER],
      ["release", 9],
    ]);
  });

  test("an append goes to the end, unless it is a mapped page", async () => {
    const mount = served();
    expect((await mount.ask(...writing(0, O_WRONLY))).body).toEqual(pack(3, 0));
    await mount.ask(...writing(0, O_APPEND));
    await mount.ask(...writing(1, O_APPEND));
    const call = (appends, writer) => ["write", 9, 2 ** 33, Buffer.from("abc"), writer, appends];
    expect(mount.calls).toEqual([call(false, CALLER.pid), call(true, CALLER.pid), call(false, "mapping")]);
  });

  test.each([
    ["a synchronous append is committed", O_APPEND, O_APPEND, ["sync"]],
    ["so is a synchronous write after O_APPEND was switched off", O_APPEND, 0, ["sync"]],
    ["the kernel itself syncs a file that was opened without O_APPEND", 0, O_APPEND, []],
  ])("%s", async (_, opened, written, expected) => {
    const mount = served({ open: () => ({ handle: 9, keepsPages: false }) });
    await mount.ask(Op.OPEN, O_WRONLY | opened, 0);
    await mount.ask(...writing(0, written | O_DSYNC));
    expect(mount.calls.map(([name]) => name)).toEqual(["open", "write", ...expected]);
  });

  test("the memory of a read is freed after its reply", async () => {
    const piece = new Uint8Array(5).fill(7);
    expect((await served({ read: () => [piece] }).ask(Op.READ, 9n, 0n, 4096)).body).toEqual(Buffer.alloc(5, 7));
    expect(piece).toHaveLength(0);
  });

  test("a user's fallocate clears set-id bits, as a write does", async () => {
    const mount = served({ stat: () => ({ ...STAT, mode: 0o6755, sizeBytes: 100 }) });
    expect((await mount.ask(Op.FALLOCATE, 9n, 0n, 50n, 0, 0)).errno).toBe(0);
    expect(mount.named("setAttributes")).toEqual([["setAttributes", 3, { mode: 0o755 }, 9]]);
  });

  test("fallocate makes a file longer, never shorter", async () => {
    const mount = served({ stat: () => ({ ...STAT, sizeBytes: 100 }) });
    for (const length of [50n, 150n]) expect((await mount.ask(Op.FALLOCATE, 9n, 10n, length, 0, 0)).errno).toBe(0);
    expect(mount.named("setAttributes")).toEqual([["setAttributes", 3, { sizeBytes: 160 }, 9]]);
  });

  test("a flush can ask about the process that closes", async () => {
    const mount = served();
    await mount.ask(Op.FLUSH, 9n, 0, 0, 0n);
    expect(mount.calls).toEqual([["flush", 9, { pid: CALLER.pid }]]);
  });

  test("a user's write clears set-id bits, also those set after the open, and looks only once otherwise", async () => {
    let mode = 0o755;
    const stat = () => ({ ...STAT, mode });
    const setAttributes = (_, changes) => {
      mode = changes.mode;
      return stat();
    };
    const mount = served({ stat, setAttributes });
    await mount.ask(...writing(4, O_WRONLY));
    await mount.ask(...writing(4, O_WRONLY));
    expect(mount.named("stat")).toHaveLength(1);
    await mount.ask(...setting(1));
    await mount.ask(...writing(0, O_WRONLY));
    expect(mode).toBe(0o4755);
    await mount.ask(...writing(4, O_WRONLY));
    expect([mode, mount.notices]).toEqual([0o755, [[3, false]]]);
  });

  test.each([
    [0o6755, 0o755],
    [0o6744, 0o2744],
  ])("a new owner turns mode %d into %d", async (mode, expected) => {
    const mount = served({ stat: () => ({ ...STAT, mode }), setAttributes: () => STAT });
    await mount.ask(...setting(2 | 2048));
    expect(mount.calls.at(-1)).toEqual(["setAttributes", 3, { uid: 11, mode: expected }, undefined]);
  });
});

describe("listings", () => {
  const readDirectory = (_, offset, take) =>
    [".", "..", "a", "ninebytes", "c"].every((name, index) =>
      take({ name, stat: { ...STAT, node: 10 + index }, next: offset + index + 1 }),
    );
  const forgotten = (mount) => mount.named("forget").map(([, node]) => node);

  test("have the entries that fit, and no node for the dots", async () => {
    const mount = served({ readDirectory });
    const { body } = await mount.ask(Op.READDIRPLUS, 9n, 0n, 3 * 160 + 168 + 159);
    expect(body).toHaveLength(3 * 160 + 168);
    expect([0, 160, 320, 480].map((at) => body.readBigUInt64LE(at))).toEqual([0n, 0n, 12n, 13n]);
    expect(body.subarray(480 + 128)).toEqual(pack(STAT.inode, 4n, 9, 8, "ninebytes", Buffer.alloc(6)));
    expect(forgotten(mount)).toEqual([]);
  });

  test("without attributes keep no references", async () => {
    const mount = served({ readDirectory });
    expect((await mount.ask(Op.READDIR, 9n, 0n, 4096)).body).toHaveLength(4 * 32 + 40);
    expect(forgotten(mount)).toEqual([12, 13, 14]);
  });

  test("that fail halfway are an error, and keep no references", async () => {
    const mount = served({ readDirectory: (...args) => readDirectory(...args) && Promise.reject(new MountError("EIO")) });
    expect(await mount.ask(Op.READDIRPLUS, 9n, 0n, 4096)).toMatchObject({ errno: E.EIO, body: Buffer.alloc(0) });
    expect(forgotten(mount)).toEqual([12, 13, 14]);
  });
});

describe("a signal", () => {
  test("ends a waiting look-up, whose reference is given back when it arrives", async () => {
    const late = Promise.withResolvers();
    const mount = served({ lookUp: () => late.promise });
    const asked = mount.ask(Op.LOOKUP, "a");
    await mount.ask(Op.INTERRUPT, 2n);
    mount.isInterrupted = false;
    await mount.elapse();
    expect(mount.replies).toEqual([]);
    mount.isInterrupted = true;
    await mount.elapse();
    late.resolve(STAT);
    await asked;
    expect(mount.replies).toMatchObject([{ unique: 2n, errno: E.EINTR }]);
    expect(mount.calls.at(-1)).toEqual(["forget", 5, 1]);
  });

  test("does not end a call that is answered in time", async () => {
    const late = Promise.withResolvers();
    const mount = served({ read: () => late.promise });
    const asked = mount.ask(Op.READ, 9n, 0n, 4096);
    await mount.ask(Op.INTERRUPT, 2n);
    late.resolve([Buffer.from("a"), Buffer.from("b")]);
    await asked;
    await mount.elapse();
    expect(mount.replies).toEqual([{ unique: 2n, errno: 0, body: Buffer.from("ab") }]);
    expect(mount.timers).toEqual([]);
  });

  test.each([
    ["unlink", [Op.UNLINK, "a"]],
    ["flush", [Op.FLUSH, 9n, 0, 0, 0n]],
    ["open", [Op.OPEN, O_WRONLY | O_TRUNC, 0]],
  ])("does not end a change: %s", async (name, request) => {
    const mount = served({ [name]: () => new Promise(() => {}) });
    void mount.ask(...request);
    await mount.ask(Op.INTERRUPT, 2n);
    await mount.elapse();
    expect([mount.calls.length, mount.replies]).toEqual([1, []]);
  });

  test.each([
    ["SIGINT", "0", "2", "0", true],
    ["SIGKILL", "100", "0", "0", true],
    ["SIGCHLD and SIGURG", "400000", "10000", "0", false],
    ["a blocked SIGTERM", "0", "4000", "4000", false],
  ])("counts or not: %s", (_, own, shared, blocked, expected) => {
    expect(hasEndingSignal(`Name:\tSigPnd: 2\nSigPnd:\t${own}\nShdPnd:\t${shared}\nSigBlk:\t${blocked}\n`)).toBe(expected);
  });

  test.each([
    ["a timer with a handler does not", "2000", "2000", false],
    ["a timer without one does", "2000", "0", true],
    ["SIGHUP, SIGUSR1 and a real-time signal with handlers do not", "400000201", "400000201", false],
    ["Ctrl-C does, even with a handler", "2", "2", true],
  ])("only a signal that would end the program counts: %s", (_, pending, caught, expected) => {
    expect(hasEndingSignal(`ShdPnd:\t${pending}\nSigCgt:\t${caught}\n`)).toBe(expected);
  });
});

describe("failures", () => {
  test("what the kernel refuses is given back", async () => {
    const mount = served({ create: () => ({ handle: 9, keepsPages: false, stat: STAT }), openDirectory: () => 8 });
    mount.refuses = true;
    await mount.ask(Op.CREATE, O_WRONLY, 0o644, 0, 0, "a");
    await mount.ask(Op.OPENDIR, 0, 0);
    expect(mount.calls.slice(1).map((call) => call.join())).toEqual([
      "release,9",
      "forget,5,1",
      "openDirectory,3",
      "releaseDirectory,8",
    ]);
  });

  test("are logged, but not without end", async () => {
    const mount = served({ stat: () => Promise.reject(new MountError("EIO", "no quorum")) });
    for (let index = 0; index < 50; index++) expect((await mount.ask(Op.GETATTR)).errno).toBe(E.EIO);
    mount.nowMs = 10_000;
    await mount.ask(Op.GETATTR);
    expect(mount.lines).toHaveLength(21);
    expect(mount.lines.at(-1)).toMatchObject({ call: "GETATTR", errno: "EIO", why: "no quorum", omitted: 30 });
  });

  test("a bug fails one request, and a broken invariant the mount", async () => {
    const mount = served({ stat: () => undefined, readLink: () => Promise.reject(new AssertionFailed("broken")) });
    expect((await mount.ask(Op.GETATTR)).errno).toBe(E.EIO);
    expect(mount.lines).toMatchObject([{ message: "a bug has failed a call", why: expect.stringContaining("TypeError") }]);
    await expect(mount.ask(Op.READLINK)).rejects.toThrow("broken");
  });
});

describe("the intake", () => {
  function intakeOf(sizeBytes) {
    const taken = [];
    const read = (buffer) => buffer.fill(taken.length % 251, 0, sizeBytes) && sizeBytes;
    const intake = new Intake(
      read,
      (request) => new Promise((end) => taken.push({ request, end })),
      () => {},
    );
    return { intake, taken };
  }

  test.each([
    [100, REQUESTS_MAX],
    [100_000, LARGE_REQUESTS_MAX],
  ])("leaves requests of %d bytes untouched until they end, and is full with %d", async (sizeBytes, most) => {
    const { intake, taken } = intakeOf(sizeBytes);
    while (!intake.isFull) intake.take();
    expect(taken).toHaveLength(most);
    taken[0].end();
    await settled();
    expect(intake.isFull).toBe(false);
    intake.take();
    intake.take();
    const changed = taken.filter(({ request }, index) => index > 0 && !request.equals(Buffer.alloc(sizeBytes, index % 251)));
    expect(changed).toEqual([]);
    for (const { end } of taken) end();
    await settled();
    expect(intake.isIdle).toBe(true);
  });

  test("uses the buffers of large requests again", async () => {
    const { intake, taken } = intakeOf(100_000);
    for (let index = 0; index < 10; index++) {
      intake.take();
      taken[index].end();
      await settled();
    }
    expect(new Set(taken.map(({ request }) => request.buffer)).size).toBe(2);
  });
});

test("a notice drops attributes alone, or pages, too", () => {
  expect(encodeInvalidation(5, false)).toEqual(pack(40, 2, 0n, 5n, -1n, 0n));
  expect(encodeInvalidation(5, true)).toEqual(pack(40, 2, 0n, 5n, 0n, 0n));
});

test("the table of mounts may have spaces and backslashes in its names", () => {
  const line = String.raw`91 25 0:52 / /mnt/my\040files\134 rw,nosuid shared:7 master:1 - fuse.qdfs home:/a\040b rw,user_id=0`;
  expect(parseMountTable(`${line}\n`)).toEqual([
    {
      id: 91,
      device: "0:52",
      point: "/mnt/my files\\",
      type: "fuse.qdfs",
      source: "home:/a b",
      options: ["rw", "nosuid", "user_id=0"],
    },
  ]);
});
