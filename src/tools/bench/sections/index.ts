import type { Section } from "../section.ts";
import { capacity } from "./capacity.ts";
import { cluster } from "./cluster.ts";
import { container } from "./container.ts";
import { customerKeys } from "./customer-keys.ts";
import { hdd, ssd } from "./disks.ts";
import { failover } from "./failover.ts";
import { clients, encrypted, expiry, metadata, parts, tls } from "./features.ts";
import { grpc } from "./grpc.ts";
import { idle } from "./idle.ts";
import { jobs } from "./jobs.ts";
import { fourDisks, layouts } from "./layouts.ts";
import { memory } from "./memory.ts";
import { migration } from "./migration.ts";
import { mirror } from "./mirror.ts";
import { mounts } from "./mounts.ts";
import { rebuild, recopy } from "./rebuild.ts";
import { stores } from "./stores.ts";
import { switchOver } from "./switch.ts";
import { threads } from "./threads.ts";

export const SECTIONS: ReadonlyMap<string, Section> = new Map<string, Section>(
  Object.entries({
    container,
    hdd,
    ssd,
    cluster,
    jobs,
    encrypted,
    tls,
    parts,
    metadata,
    expiry,
    clients,
    stores,
    grpc,
    layouts,
    "four-disks": fourDisks,
    idle,
    recopy,
    rebuild,
    memory,
    mirror,
    mounts,
    failover,
    migration,
    switch: switchOver,
    capacity,
    threads,
    "customer-keys": customerKeys,
  }),
);
