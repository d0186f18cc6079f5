import type { Section } from "../section.ts";
import { capacity } from "./capacity.ts";
import { cluster } from "./cluster.ts";
import { compression } from "./compression.ts";
import { container } from "./container.ts";
import { hdd } from "./disks.ts";
import { events } from "./events.ts";
import { clients, encrypted, expiry, metadata, parts, tls } from "./features.ts";
import { idle } from "./idle.ts";
import { fourDisks, layouts } from "./layouts.ts";
import { memory } from "./memory.ts";
import { migration } from "./migration.ts";
import { rebuild, recopy } from "./rebuild.ts";
import { switchOver } from "./switch.ts";

export const SECTIONS: ReadonlyMap<string, Section> = new Map<string, Section>(
  Object.entries({
    container,
    hdd,
    cluster,
    encrypted,
    tls,
    parts,
    metadata,
    events,
    compression,
    expiry,
    clients,
    layouts,
    "four-disks": fourDisks,
    idle,
    recopy,
    rebuild,
    memory,
    migration,
    switch: switchOver,
    capacity,
  }),
);
