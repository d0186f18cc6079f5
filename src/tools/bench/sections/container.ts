import { KIB, MIB } from "../../../core/limits.ts";
import { Comparison } from "../comparison.ts";
import { scheduleOf } from "../headlines.ts";
import { prepare, putAndGet } from "../load.ts";
import type { Section } from "../section.ts";
import { MINIO } from "../stores/minio.ts";
import { startBoth } from "../stores/single-servers.ts";

const LOADS = [putAndGet(4 * KIB, 1), putAndGet(4 * KIB, 32), putAndGet(MIB, 16), putAndGet(64 * MIB, 2)].flat();

export const container: Section<"rounds" | "seconds"> = {
  summary: "one server beside MinIO",
  defaults: { rounds: 3, seconds: 1 },
  programs: [MINIO],
  async measure(scratch, settings) {
    const sides = await startBoth(scratch);
    for (const { client } of sides) await prepare(client, LOADS);
    const comparison = new Comparison(scratch.data, scheduleOf("container", settings));
    await comparison.measure(sides, LOADS);
    return [comparison.table()];
  },
};
