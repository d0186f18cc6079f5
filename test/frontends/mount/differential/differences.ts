/** Where a mount differs from a local disk on purpose. The random programs leave these calls out. */

export interface KnownDifference {
  /** The words of docs/guides/mount.md or docs/reference/mount.md that say so. */
  readonly because: string;
  /** A program for interpreter.c that shows it. */
  readonly program: string;
  /** The result of its last step on a mount. */
  readonly result: string;
  /** Older kernels do not have the call. */
  readonly sinceLinux?: string;
}

const CREATE = "0 open 0 a O_RDWR|O_CREAT";

export const DIFFERENCES: readonly KnownDifference[] = [
  { because: "hard links, devices, FIFOs, sockets | get EPERM", program: `${CREATE}; 0 link a b`, result: "EPERM" },
  {
    because: "`RENAME_EXCHANGE` gets EINVAL",
    program: `${CREATE}; 0 open 1 b O_RDWR|O_CREAT; 0 rename a b RENAME_EXCHANGE`,
    result: "EINVAL",
  },
  { because: "its other modes get ENOTSUP", program: `${CREATE}; 0 fallocate 0 0 100 FALLOC_FL_KEEP_SIZE`, result: "EOPNOTSUPP" },
  { because: "`O_TMPFILE` gets ENOTSUP", program: "0 open 0 . O_RDWR|O_TMPFILE", result: "EOPNOTSUPP" },
  {
    because: "`SEEK_HOLE` does not find them",
    program: `${CREATE}; 0 ftruncate 0 1000000; 0 seek 0 0 SEEK_HOLE`,
    result: "1000000",
  },
  { because: "`O_DIRECT` needs no alignment", program: `${CREATE}|O_DIRECT; 0 pwrite 0 1 3`, result: "3" },
  {
    because: "with `O_APPEND` one for each MiB of it",
    program: `${CREATE}|O_APPEND|O_SYNC; 0 write 0 1048577; 0 list .versions/a`,
    result: "./../1/2/",
  },
  {
    because: "`RWF_APPEND` then leaves a gap of zeros",
    program:
      `${CREATE}; 0 write 0 100; 0 fsync 0; 0 open 1 @a O_RDWR; 0 flock 1 LOCK_EX; 0 ftruncate 1 10; 0 flock 1 LOCK_UN; ` +
      "0 flock 0 LOCK_EX; 0 pwrite 0 0 5 RWF_APPEND; 0 seek 0 0 SEEK_END",
    result: "105",
  },
  {
    because: "`fsync` does not keep a version that another mount has stored",
    program:
      `${CREATE}; 0 flock 0 LOCK_EX; 0 write 0 10; 0 flock 0 LOCK_UN; 0 open 1 @a O_RDWR; 0 fsync 1; ` +
      "0 write 0 10; 0 close 0; 0 list .versions/a",
    result: "./../3/",
  },
  {
    because: "is still appended if its offset lies between two sizes",
    program: `${CREATE}|O_APPEND; 0 ftruncate 0 10; 0 pwrite 0 2 3 RWF_NOAPPEND; 0 seek 0 0 SEEK_END`,
    result: "13",
    sinceLinux: "6.9.0",
  },
];
