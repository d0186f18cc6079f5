/** `qdfs help values`: what the values of flags and the files that they name may look like. */
import { termList } from "../layout.ts";

export function values(): string {
  return termList(VALUES).join("\n");
}

const VALUES = [
  {
    name: "DURATION, AGE",
    text: `250ms, 30s, 5m, 1h30m, 2 days, 1w, 6mo (of 30 days each) or 1y (365 days). 6M is refused, because it could mean
      minutes or months. A number without a unit means seconds for timeouts and run times, as in --timeout 30, and is refused for ages
      and retention periods.`,
  },
  {
    name: "TIME",
    text: `an age, as in 2h or 2 days ago; today (since midnight); yesterday (24 hours ago); or a date that begins with the year, as in 2026-12-01 or
      2026-12-01T09:00. It is local time, unless Z or an offset such as +01:00 follows.`,
  },
  {
    name: "SIZE",
    text: "bytes, or a number with a unit, below 8PiB. 10G, 10Gi and 10GiB use powers of 1,024, and 10GB powers of 1,000.",
  },
  {
    name: "HOST:PORT",
    text: `also http://HOST:PORT, or [::1]:7000 for IPv6. Where it names a cluster, the port may be left out if it is 7000, and a
      secure cluster is named by a token instead.`,
  },
  {
    name: "NODE",
    text: `a DataNode, also after --node: its name, as in dn-2; its disk, as in /mnt/disk2, or node2:/mnt/disk2 if several
      machines have that path; its machine, if that has no other disk; or its address as \`qdfs nodes\` shows it. The port alone
      is enough if only one DataNode has it, except for \`qdfs token revoke\`.`,
  },
  {
    name: "PATH[@V]",
    text: `logo@2 is version 2 of logo, or else the file called logo@2. If both exist, a warning says so, and logo@2@1 is version 1
      of that file. Commands that take no version, such as rm, mv and put, always mean the file.`,
  },
  {
    name: "exact%:/NAME",
    text: `how \`qdfs ls\` shows a name with control characters, or with characters that change the direction of text. They are
      encoded as in a URL (%0A is a line break, %25 is %). Every command takes the name in this form.`,
  },
  {
    name: "FILE",
    text: `text may be in UTF-8 or UTF-16, with any line endings. A certificate and its key are in PEM or DER, of at most 1 MiB. A
      key file has 32 bytes, or their text in base64 or hex. In a flag, ~/ is the home directory.`,
  },
];
