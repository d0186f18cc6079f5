/** `bun without-sock-diag.ts PROGRAM ARGUMENT…` runs a program under a seccomp filter that refuses sock_diag, as sandboxes do. */
import { dlopen, ptr } from "bun:ffi";

const { prctl, execv } = dlopen("libc.so.6", {
  prctl: { args: ["i32", "u64", "ptr", "u64", "u64"], returns: "i32" },
  execv: { args: ["ptr", "ptr"], returns: "i32" },
}).symbols;

const [LOAD, JUMP_IF_EQUAL, RETURN] = [0x20, 0x15, 0x06];
const [SOCKET, AF_NETLINK, NETLINK_SOCK_DIAG] = [process.arch === "x64" ? 41 : 198, 16, 4];
const [FAIL_WITH_EPROTONOSUPPORT, ALLOW] = [0x5_0000 + 93, 0x7fff_0000];
/** Each row has an operation, how many rows to skip if a comparison fails, and a value. Loads read `struct seccomp_data`. */
const PROGRAM = [
  [LOAD, 0, 0],
  [JUMP_IF_EQUAL, 5, SOCKET],
  [LOAD, 0, 16],
  [JUMP_IF_EQUAL, 3, AF_NETLINK],
  [LOAD, 0, 32],
  [JUMP_IF_EQUAL, 1, NETLINK_SOCK_DIAG],
  [RETURN, 0, FAIL_WITH_EPROTONOSUPPORT],
  [RETURN, 0, ALLOW],
];
const filter = Uint32Array.from(PROGRAM.flatMap(([operation, skipped, value]) => [operation | (skipped << 24), value]));
const [PR_SET_SECCOMP, SECCOMP_MODE_FILTER] = [22, 2];
if (prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, BigUint64Array.of(BigInt(PROGRAM.length), BigInt(ptr(filter))), 0, 0) !== 0)
  throw new Error("the filter cannot be installed; that needs root");

const words = process.argv.slice(2).map((word) => Buffer.from(`${word}\0`));
execv(words[0], BigUint64Array.from([...words.map((word) => BigInt(ptr(word))), 0n]));
throw new Error(`${words[0]} cannot be run`);
