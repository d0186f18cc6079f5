/** The tests of pjdfstest that a mount must fail. */

export interface Failures {
  /** The words of docs/guides/mount.md or docs/reference/mount.md from which they follow. */
  readonly because: string;
  /** A part of what each of them says. */
  readonly error: RegExp;
  /** Their names. `*` stands for anything. The first entry that matches a test counts. */
  readonly tests: readonly string[];
}

const UNSUPPORTED = "hard links, devices, FIFOs, sockets | get EPERM";

export const FAILURES: readonly Failures[] = [
  {
    because: UNSUPPORTED,
    // These do not say which error the call got.
    error: /^assertion failed: (f|link|mknod)\(.*\.is_ok\(\)$/s,
    tests: [
      "link::changed_ctime_success::regular",
      "mkfifo::permission_bits_from_mode",
      "mknod::changed_times_success::*",
      "mknod::device_files::*",
      "mknod::permission_bits_from_mode",
    ],
  },
  {
    because: UNSUPPORTED,
    error: /EPERM/,
    tests: [
      // Most tests have a variant for each type of file.
      "*::block",
      "*::char",
      "*::fifo",
      "*::socket",
      "mkfifo::changed_time_fields_success",
      "mkfifo::uid_gid_eq_euid_egid",
      "mknod::changed_time_fields_success",
      "mknod::uid_gid_eq_euid_egid",
      "open::fifo_nonblock_wronly",
      "open::socket_error",
      // These make a hard link.
      "link::remove_link::regular",
      "link::share_metadata::regular",
      "rename::preserve_metadata::regular",
      "rename::to_multiply_linked::regular",
      "unlink::unchanged_ctime_failed::regular",
      "unlink::update_ctime_success::regular",
    ],
  },
  {
    // They first make a path of 4,095 bytes.
    because: "1,100 for the whole path in the cluster (ENAMETOOLONG)",
    error: /File name too long/,
    tests: ["*::enametoolong_path"],
  },
  {
    // everyday.sh checks what they would check of mtime.
    because: "atime equals it",
    error: /left: TimeSpec/,
    tests: [
      "utimensat::changes_timestamps::dir",
      "utimensat::changes_timestamps::regular",
      "utimensat::follow_symlink",
      "utimensat::subsecond",
      "utimensat::utime_omit",
      "utimensat::y2038",
    ],
  },
  {
    because: "link counts | are 1, also for directories",
    error: /left: 1\s+right: 3/,
    tests: ["rename::updates_link_parent"],
  },
];
