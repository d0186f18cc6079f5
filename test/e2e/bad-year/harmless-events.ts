/** Everyday events on one machine. Each removes its own cause, and none needs a qdfs command for that. */
import { expect } from "bun:test";
import { readFileSync } from "node:fs";
import { MIB } from "../../../src/core/limits.ts";
import { until } from "../../support/harness.ts";
import { SUBNETS } from "../machines.ts";
import type { Owner } from "./owner.ts";
import type { SingleServer } from "./single-server.ts";

/** How long a fault lasts: several heartbeats, and at least one restart by the service manager. */
const FAULT_MS = 8_000;
const HOUR_S = 3_600;
export const STEP_BACK = "NTP steps back";

export const HARMLESS_EVENTS: Record<string, (server: SingleServer, owner: Owner) => Promise<void>> = {
  async "the VM pauses"(server) {
    const pids = server.host.machine.pids();
    for (const pid of pids) process.kill(pid, "SIGSTOP");
    await Bun.sleep(FAULT_MS);
    for (const pid of pids) process.kill(pid, "SIGCONT");
    server.stepClock(62 * HOUR_S);
  },

  async "NTP steps forward"(server) {
    server.stepClock(HOUR_S / 3);
  },

  async [STEP_BACK](server) {
    server.stepClock(-2 * HOUR_S);
  },

  async "a new container"(server) {
    const { machine } = server.host;
    await server.host.stop();
    await server.shell(`hostname ${crypto.randomUUID().slice(-12)}`);
    await machine.moveTo(SUBNETS.find((subnet) => !machine.address.startsWith(subnet)));
    server.start();
  },

  async "one start as root"(server, owner) {
    await server.host.stop();
    server.start(0);
    await owner.untilWritable();
    expect(await owner.put()).toBe(200);
    await server.host.stop();
    server.start();
    await Bun.sleep(FAULT_MS);
    await server.beginScrub();
    await owner.wrongObjects(1);
    await owner.put();
    await server.host.stop();
    await server.chown();
    server.start();
  },

  async "passing EIO"(server, owner) {
    expect(await owner.put()).toBe(200);
    const { machine } = server.host;
    const files = (await server.shell(`find ${server.directory} -type f -size +1000k -size -1100k ! -name '*.db*'`))
      .trim()
      .split("\n");
    const [pids, calls] = [machine.pids(), "read,pread64,readv,preadv,preadv2,sendfile"];
    const targets = [...files.flatMap((file) => ["-P", file]), ...pids.flatMap((pid) => ["-p", String(pid)])];
    const inject = ["strace", "-f", "-qq", "-o", "/dev/null", "-e", `trace=${calls}`, "-e", `inject=${calls}:error=EIO`];
    await using _tracer = Bun.spawn([...machine.withMounts, ...inject, ...targets]);
    await until(() => pids.every((pid) => !readFileSync(`/proc/${pid}/status`, "utf8").includes("TracerPid:\t0")), "strace runs");
    await server.beginScrub();
    expect(await owner.wrongObjects(1)).not.toEqual([]);
    await Bun.sleep(FAULT_MS);
  },

  /** Linux remounts no file system with files that are open for writing, so a read-only bind mount covers the directory. */
  async "a read-only remount"(server, owner) {
    await server.shell(`mount --bind -o ro ${server.directory} ${server.directory}`);
    expect(await owner.put()).not.toBe(200);
    await Bun.sleep(FAULT_MS);
    await server.shell(`mount -o remount,bind,rw ${server.directory}; umount --lazy ${server.directory}`);
  },

  async "a boot with a read-only disk"(server, owner) {
    await server.host.kill();
    await server.host.bays[0].unmount();
    await server.host.bays[0].mount();
    await server.shell(`mount --options-source mtab -o remount,ro ${server.disk}`);
    server.start();
    await Bun.sleep(FAULT_MS);
    expect(await owner.put()).not.toBe(200);
    if (server.kind === "qdfs") await until(() => server.host.log().includes("read-only"), "the log names the cause");
    await server.shell(`mount --options-source mtab -o remount,rw ${server.disk}`);
  },

  async "a restart during uploads"(server, owner) {
    const uploads = [900, 70_000, MIB, 6 * MIB, 9 * MIB].map((sizeBytes) => owner.put(sizeBytes));
    await Promise.race(uploads);
    await server.host.kill();
    server.start();
    await Promise.all(uploads);
  },

  async "the disk fills and is freed"(server, owner) {
    await server.shell(`fallocate -l 1G ${server.disk}/other || cat /dev/zero >> ${server.disk}/other || true`);
    expect(await owner.put(6 * MIB)).not.toBe(200);
    await Bun.sleep(FAULT_MS);
    await owner.put(900);
    await server.shell(`rm ${server.disk}/other`);
  },
};
