/** A store on a NAS, with the kernel's real clients in guests. The steps are in scenarios.ts. */
import { describe, expect, test } from "bun:test";
import { copyFileSync, existsSync, mkdirSync, symlinkSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { endWithThisProcess } from "../../../src/tools/children.ts";
import { run, runCommand } from "../../../src/tools/run-command.ts";
import { installDebian } from "../../frontends/s3/sdks/installing.ts";
import { builtBinary, scratch } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { GUESTS_SCRIPT } from "./guest.ts";

/** The limit for all scenarios together. */
const TOTAL_MS = 15 * 60_000;
const BOOT_MS = 150_000;
const PACKAGES = [
  ...["user-mode-linux", "kmod", "socat", "netbase", "libtirpc-common"],
  ...["nfs-kernel-server", "nfs-common", "samba", "cifs-utils", "diod"],
];
const CACHE = join(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), `qdfs-guests-${Bun.hash.crc32(PACKAGES.join())}`);

function guestsDirectory(): ReturnType<typeof scratch> {
  const directory = scratch();
  symlinkSync(join(CACHE, "packages"), join(directory.path, "packages"));
  mkdirSync(join(directory.path, "share"));
  return directory;
}

/** Installs what guests need, and boots one. Returns why that is impossible here, or undefined. */
async function findObstacle(): Promise<string | undefined> {
  if (process.getuid?.() !== 0 || process.arch !== "x64" || !existsSync("/dev/net/tun") || Bun.which("apt-get") === null)
    return "they need root on Debian for x64, and /dev/net/tun";
  await installDebian("iproute2", "e2fsprogs");
  if (!existsSync(join(CACHE, "packages"))) run([GUESTS_SCRIPT, CACHE, "unpack", ...PACKAGES]);
  using directory = guestsDirectory();
  const boot = [directory.path, "confine", GUESTS_SCRIPT, directory.path, "boot", "2"];
  const { exit, stderr } = await runCommand(GUESTS_SCRIPT, boot, { timeoutMs: BOOT_MS });
  return exit === 0 ? undefined : stderr;
}

const obstacle = LONG ? await findObstacle() : undefined;
if (obstacle !== undefined) process.stderr.write(`\n*** SKIPPED: NFS, SMB and 9p, because guests cannot boot: ${obstacle}\n`);
const endMs = performance.now() + TOTAL_MS;

describe.if(LONG && obstacle === undefined)("in guests", () => {
  test.each([
    ["NFS 4.2 with root_squash loses no put through a NAS restart, a second host and a power cut", "nfs4"],
    ["NFS 3 with nolock loses no put through a NAS restart, a second host and a power cut", "nolock"],
    ["the lock that a dead host has left on NFS 3 is explained, and the advice works", "stale-lock"],
    ["SMB is refused with the option that it needs, and works with that option", "smb"],
    ["a store on 9p is compacted and starts again", "9p"],
  ])(
    "%s",
    async (_name, scenario) => {
      using directory = guestsDirectory();
      copyFileSync(builtBinary(), join(directory.path, "share/qdfs"));
      const program = [process.execPath, join(import.meta.dir, "scenarios.ts"), directory.path, scenario];
      const child = Bun.spawn([GUESTS_SCRIPT, directory.path, "confine", ...program], {
        env: { PATH: process.env.PATH, HOME: directory.path },
        stdout: "inherit",
        stderr: "inherit",
        timeout: Math.max(1, Math.round(endMs - performance.now())),
        killSignal: "SIGKILL",
      });
      endWithThisProcess(child);
      expect(await child.exited, "the scenario failed, or the time ran out").toBe(0);
    },
    TOTAL_MS,
  );
});
