import { readFileSync } from "node:fs";
import { sumBy } from "../../../core/base/arithmetic.ts";
import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { KIB, MIB } from "../../../core/limits.ts";
import { markdownTable } from "../../markdown.ts";
import { BINARY } from "../../repository.ts";
import { formatFigure } from "../figures.ts";
import { applyLoad, prepare, putAndGet, titleOf, unitsOf, valuesOf } from "../load.ts";
import { threadTimes } from "../machine.ts";
import { PREFIX } from "../s3-client.ts";
import type { Section } from "../section.ts";
import { startOneServer } from "../stores/qdfs.ts";

const IN_FLIGHT = 32;
const LOADS = [putAndGet(4 * KIB, IN_FLIGHT), putAndGet(100 * KIB, IN_FLIGHT), putAndGet(MIB, 16), putAndGet(64 * MIB, 1)].flat();
const PAGE_KEYS = 1000;
const LISTINGS = 100;
const COLUMNS = ["", "all threads, µs", "busiest thread, µs", "its process", "ceiling per second"];

export const threads: Section<"seconds"> = {
  summary: "the CPU time of one server's busiest thread",
  defaults: { seconds: 1 },
  programs: [],
  page: "docs/reference/capacity.md",
  async measure({ setupOf, cleanup }, { seconds }) {
    const { client, pids } = await startOneServer(setupOf("threads", BINARY, cleanup), []);
    await prepare(client, LOADS);
    const rows = [];
    for (const load of LOADS) {
      const apply = async (): Promise<number> => unitsOf(load, (await applyLoad(client, load, 1000 * seconds)).count);
      await apply(); // to warm up
      rows.push([titleOf(load, load.sizeBytes < MIB ? "per request" : "per MiB"), ...(await costsOf(pids(), apply))]);
    }
    const keys = Array.from({ length: 3 * PAGE_KEYS }, (_, index) => `keys/${index}`).sort();
    await forEach(keys, (key) => client.put(key, valuesOf(KIB).next()));
    const list = () => forEach(keys.slice(0, LISTINGS), (key) => client.listPage({ "start-after": PREFIX + key }));
    rows.push([`list 1,000 keys, ${IN_FLIGHT} at a time, per request`, ...(await costsOf(pids(), list))]);
    rows.push([`delete, ${IN_FLIGHT} at a time, per request`, ...(await costsOf(pids(), () => forEach(keys, client.remove)))]);
    return [markdownTable(COLUMNS, rows)];
  },
};

async function forEach(keys: readonly string[], request: (key: string) => Promise<unknown>): Promise<number> {
  await forEachConcurrently(keys, IN_FLIGHT, async (key) => void (await request(key)));
  return keys.length;
}

/** `work` resolves with the number of its requests or MiB. */
async function costsOf(pids: readonly number[], work: () => Promise<number>): Promise<readonly string[]> {
  const before = new Map(threadTimes(pids).map(({ thread, usedMs }) => [thread, usedMs]));
  const units = await work();
  const used = threadTimes(pids).map(({ pid, thread, usedMs }) => ({
    pid,
    us: (1000 * (usedMs - (before.get(thread) ?? 0))) / units,
  }));
  const busiest = used.reduce((most, one) => (one.us > most.us ? one : most));
  return [
    formatFigure(sumBy(used, ({ us }) => us)),
    formatFigure(busiest.us),
    roleOf(busiest.pid),
    formatFigure(1e6 / busiest.us),
  ];
}

function roleOf(pid: number): string {
  const words = readFileSync(`/proc/${pid}/cmdline`, "utf8").split("\0");
  return ["DataNode", "SuperNode"].find((role) => words.includes(role.toLowerCase())) ?? "gateway";
}
