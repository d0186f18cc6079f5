/** A store and a backup target, both in memory. */

import { warmUpChecksums } from "../../../../src/core/base/checksum.ts";
import { Buckets } from "../../../../src/frontends/buckets/buckets.ts";
import { Backup } from "../../../../src/host/backup/format/backup.ts";
import { BackupLock } from "../../../../src/host/backup/save/lock.ts";
import { saveStore } from "../../../../src/host/backup/save/save.ts";
import { verifyBackup } from "../../../../src/host/backup/save/verify.ts";
import { MemoryCluster } from "../../../datanode/memory-cluster.ts";
import { LONG } from "../../../support/long.ts";
import { MemoryTarget, NO_TIMERS } from "./memory-target.ts";

const progress = { advance() {}, spare() {}, expect() {} };

export async function openSite({ keyFile = undefined, shape = {} } = {}) {
  await warmUpChecksums(32);
  const cluster = new MemoryCluster({ n: 1, w: 1, r: 1, isOpen: true, partitions: LONG ? 64 : 8, ...shape });
  const { runtime } = cluster;
  const client = await cluster.client();
  const target = new MemoryTarget();
  const backup = await Backup.create(target, keyFile);
  /** Compression runs on real threads, so virtual time has to let the event loop turn. */
  const until = async (promise) => {
    promise.catch(() => {});
    while (!runtime.advanceUntil(() => Bun.peek.status(promise) !== "pending", 50)) await Bun.sleep(1);
    return await promise;
  };
  const site = {
    cluster,
    runtime,
    client,
    target,
    backup,
    until,
    buckets: new Buckets(client, runtime),
    warnings: [],
    put: (path, content, options = {}) => until(client.put(path, Buffer.from(content), options)),
    /** `around` wraps the target's operations of this run alone. */
    start({ around = target.around, ...options } = {}) {
      const own = Object.create(target);
      const reports = { progress, warn: (text) => site.warnings.push(text), onProblem() {} };
      const defaults = {
        client,
        runtime,
        lock: new BackupLock(own, NO_TIMERS),
        keepMs: 0,
        yes: true,
        adopts: false,
        accepts: false,
      };
      return Backup.open(own, keyFile).then((opened) => {
        own.around = around;
        return saveStore({ ...defaults, ...reports, backup: opened, ...options });
      });
    },
    save: (options = {}) => until(site.start(options)),
    async verify(share = 1) {
      const found = [];
      return { ...(await verifyBackup(backup, { share, progress, warn() {}, onDamage: (one) => found.push(one) })), found };
    },
    numbers: async () => (await backup.generationNames()).map((name) => Number.parseInt(name, 10)),
    /** The lines of the newest generation. */
    async lines() {
      const { lists } = await backup.readGeneration((await backup.generationNames()).at(-1));
      return (await Promise.all(lists.map((list) => backup.readList(list)))).flat();
    },
    /** The content of each of their versions, or null for a delete marker. */
    async contents() {
      const read = async (version) =>
        version.kind === "deleted" ? null : Buffer.concat(await Array.fromAsync(backup.content(version))).toString("latin1");
      const entry = async ({ path, versions }) => [path, await Promise.all(versions.map(read))];
      return Object.fromEntries(await Promise.all((await site.lines()).map(entry)));
    },
    /** Wraps a method of the client, and returns a function that undoes it. */
    intercept(method: string, wrapper) {
      const original = client[method].bind(client);
      client[method] = (...args) => wrapper(original, ...args);
      return () => delete client[method];
    },
    /** The paths with which a method of the client is called from now on. */
    watch(method: string) {
      const paths = [];
      site.intercept(method, (original, path, ...rest) => {
        if (path.startsWith("/")) paths.push(path);
        return original(path, ...rest);
      });
      return paths;
    },
  };
  return site;
}
