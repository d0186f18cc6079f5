import type { Section } from "../section.ts";
import { capacity } from "./capacity.ts";
import { cluster } from "./cluster.ts";
import { compression } from "./compression.ts";
import { container } from "./container.ts";
import { hdd } from "./disks.ts";
import { events } from "./events.ts";
import { clients, encryption, expiry, metadata, parts } from "./features.ts";
import { idle } from "./idle.ts";
import { layouts } from "./layouts.ts";
import { memory } from "./memory.ts";
import { rebuild } from "./rebuild.ts";
import { switchOver } from "./switch.ts";

/** The sections that have tables on the performance page, in the order of that page. */
export const PUBLISHED: ReadonlyMap<string, Section> = new Map<string, Section>(
  Object.entries({
    container,
    layouts,
    cluster,
    hdd,
    idle,
    encryption,
    events,
    compression,
    rebuild,
    switch: switchOver,
    capacity,
  }),
);

/** The further sections are the only comparisons of their features with MinIO. They only print their tables. */
export const SECTIONS: ReadonlyMap<string, Section> = new Map<string, Section>([
  ...PUBLISHED,
  ...Object.entries({ parts, metadata, expiry, clients, memory }),
]);
