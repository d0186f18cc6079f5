/**
 * Declares the calls of the C library that Bun does not offer, with the types that they have on Linux on x64 and arm64.
 * Nothing is loaded on import, because other systems have no libc.so.6, and Node.js, which runs the library, has no `bun:ffi`.
 */
import type { ConvertFns } from "bun:ffi";
import { assert } from "../../core/base/errors.ts";

const MACOS_LIBC = "libSystem.B.dylib";

/** `read`, `write`, `recvmsg`, `preadv2`, `splice` and `syscall` return 64 bits, but never more than fits into 32. */
const SIGNATURES = {
  // Files
  close: { args: ["i32"], returns: "i32" },
  fallocate: { args: ["i32", "i32", "i64", "i64"], returns: "i32" },
  fcntl: { args: ["i32", "i32", "i32"], returns: "i32" },
  inotify_add_watch: { args: ["i32", "ptr", "u32"], returns: "i32" },
  inotify_init1: { args: ["i32"], returns: "i32" },
  inotify_rm_watch: { args: ["i32", "i32"], returns: "i32" },
  mount: { args: ["ptr", "ptr", "ptr", "u64", "ptr"], returns: "i32" },
  pipe2: { args: ["ptr", "i32"], returns: "i32" },
  poll: { args: ["ptr", "u64", "i32"], returns: "i32" },
  posix_fadvise: { args: ["i32", "i64", "i64", "i32"], returns: "i32" },
  preadv2: { args: ["i32", "ptr", "i32", "i64", "i32"], returns: "i32" },
  read: { args: ["i32", "ptr", "u64"], returns: "i32" },
  splice: { args: ["i32", "ptr", "i32", "ptr", "u64", "u32"], returns: "i32" },
  umount2: { args: ["ptr", "i32"], returns: "i32" },
  write: { args: ["i32", "ptr", "u64"], returns: "i32" },
  // Memory
  getpagesize: { args: [], returns: "i32" },
  madvise: { args: ["i64", "u64", "i32"], returns: "i32" },
  memfd_create: { args: ["ptr", "u32"], returns: "i32" },
  mincore: { args: ["i64", "u64", "ptr"], returns: "i32" },
  mmap: { args: ["i64", "u64", "i32", "i32", "i32", "i64"], returns: "i64" },
  munmap: { args: ["i64", "u64"], returns: "i32" },
  // Sockets
  getpeername: { args: ["i32", "ptr", "ptr"], returns: "i32" },
  getsockname: { args: ["i32", "ptr", "ptr"], returns: "i32" },
  getsockopt: { args: ["i32", "i32", "i32", "ptr", "ptr"], returns: "i32" },
  ioctl: { args: ["i32", "u64", "ptr"], returns: "i32" },
  recvmsg: { args: ["i32", "ptr", "i32"], returns: "i32" },
  setsockopt: { args: ["i32", "i32", "i32", "ptr", "u32"], returns: "i32" },
  shutdown: { args: ["i32", "i32"], returns: "i32" },
  socket: { args: ["i32", "i32", "i32"], returns: "i32" },
  socketpair: { args: ["i32", "i32", "i32", "ptr"], returns: "i32" },
  // The process
  __errno_location: { args: [], returns: "ptr" },
  _exit: { args: ["i32"], returns: "void" },
  setenv: { args: ["ptr", "ptr", "i32"], returns: "i32" },
  setsid: { args: [], returns: "i32" },
  /** These are the arguments of the system call `openat2`, for which the C library has no function. */
  syscall: { args: ["i64", "i64", "ptr", "ptr", "u64"], returns: "i32" },
} as const;

type CallName = keyof typeof SIGNATURES;
export type LibcCalls<Name extends CallName> = ConvertFns<Pick<typeof SIGNATURES, Name>>;

/**
 * Binds these calls and no others, so that a call which an older C library lacks disables only the feature that needs it. Binding
 * takes time, so the caller should keep the result.
 * @throws Error if the C library cannot be called, or lacks one of the calls
 */
export function loadLibc<Name extends CallName>(names: readonly Name[]): LibcCalls<Name> {
  const { dlopen }: typeof import("bun:ffi") = require("bun:ffi");
  const signatures = Object.fromEntries(names.map((name) => [name, SIGNATURES[name]])) as Pick<typeof SIGNATURES, Name>;
  return dlopen("libc.so.6", signatures).symbols;
}

/** Like `loadLibc`, for a feature that qdfs can do without. Returns undefined where the calls are not available. */
export function tryLoadLibc<Name extends CallName>(names: readonly Name[]): LibcCalls<Name> | undefined {
  if (process.platform !== "linux") return undefined;
  try {
    return loadLibc(names);
  } catch {
    return undefined;
  }
}

/**
 * Binds macOS's `fcntl(file, F_FULLFSYNC)`. The function returns 0, or the number of the error.
 * @throws Error if the C library cannot be called
 */
export function loadFullFsync(): (file: number) => number {
  const { dlopen, read }: typeof import("bun:ffi") = require("bun:ffi");
  const F_FULLFSYNC = 51;
  // On Apple silicon, the third argument does not arrive, because it is variadic. This command has no use for it.
  const { fcntl, __error } = dlopen(MACOS_LIBC, { fcntl: SIGNATURES.fcntl, __error: SIGNATURES.__errno_location }).symbols;
  const errno = __error();
  assert(errno !== null, "errno has an address");
  return (file) => (fcntl(file, F_FULLFSYNC, 0) === -1 ? read.i32(errno) : 0);
}

/** Sets an environment variable for native addons, which do not see changes of `process.env`. Returns whether that worked. */
export function setNativeVariable(name: string, value: string): boolean {
  try {
    const { dlopen }: typeof import("bun:ffi") = require("bun:ffi");
    const library = process.platform === "darwin" ? MACOS_LIBC : "libc.so.6";
    const { setenv } = dlopen(library, { setenv: SIGNATURES.setenv }).symbols;
    return setenv(Buffer.from(`${name}\0`), Buffer.from(`${value}\0`), 1) === 0;
  } catch {
    return false;
  }
}
