/**
 * Finds the versions that keep a `corrupt` alarm raised for ever, because no replica has an intact copy to repair them from.
 * They may be old versions, or in the trash, so a check of the current files does not show them. Writes nothing.
 */

import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import type { NodeNumber, Path } from "../../core/base/ids.ts";
import { fileOf, isArchivedName, isInternalName, isWritableWhenFull } from "../../core/base/register-name.ts";
import { replicasOf } from "../../core/cluster/map/map.ts";
import type { LostVersion } from "../../core/doctor/observations.ts";
import { Pieces } from "../../core/erasure/row-shard.ts";
import { QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import { compareBallots } from "../../core/register/ballot.ts";
import { isDamagedEverywhere, newestIntact } from "../../core/register/damaged-head.ts";
import { isInline } from "../../core/register/head.ts";
import { versionsOf } from "../../core/register/holdings.ts";
import { readableHead } from "../../core/wire/codec.ts";
import { type StatusReply, type Version, Want } from "../../core/wire/generated/messages.ts";
import type { ReadPorts } from "../files/read.ts";
import { headsOf, isLostEverywhere, storesOf } from "./file-health.ts";

const FILES_MAX = 100;
const FILES_IN_FLIGHT = 8;

export async function lostVersions(
  ports: ReadPorts,
  { raised }: StatusReply,
  live: ReadonlySet<NodeNumber>,
): Promise<readonly LostVersion[]> {
  const registers = namedIn(raised)
    .filter((name) => !isInternalName(name) || isArchivedName(name))
    .slice(0, FILES_MAX);
  const lost: LostVersion[] = [];
  await forEachConcurrently(registers, FILES_IN_FLIGHT, async (register) => {
    const { held } = await headsOf(ports, register, live);
    const [newest] = [...held.values()].toSorted((a, b) => compareBallots(b.ballot, a.ballot));
    const head = newest && readableHead(newest.head);
    for (const version of head ? versionsOf(head) : []) {
      if (!(await isLost(ports, register, version, live))) continue;
      if (isArchivedName(register))
        lost.push({ path: fileOf(register), version: Number(register.split(" ").at(-1)), isCurrent: false });
      else lost.push({ path: register, version: version.version, isCurrent: version === head?.current });
    }
  });
  return lost;
}

/** The registers whose head no replica can read, and the settings whose content none has. Listings do not show all of them. */
export async function damagedRecords(
  ports: ReadPorts,
  { raised }: StatusReply,
  live: ReadonlySet<NodeNumber>,
): Promise<readonly Path[]> {
  const damaged: Path[] = [];
  await forEachConcurrently(namedIn(raised).slice(0, FILES_MAX), FILES_IN_FLIGHT, async (register) => {
    const { held, n } = await headsOf(ports, register, live);
    const copies = [...held.values()];
    const setting = isWritableWhenFull(register) ? newestIntact(copies) : undefined;
    const current = setting && readableHead(setting.head)?.current;
    if (isDamagedEverywhere(copies, n) || (current && (await isLost(ports, register, current, live)))) damaged.push(register);
  });
  return damaged;
}

function namedIn(raised: StatusReply["raised"]): readonly Path[] {
  return [...new Set(raised.flatMap(({ alarm }) => (alarm.kind === "corrupt" ? (alarm.paths ?? []) : [])))];
}

/** True only if every replica has answered, because one that is silent may have an intact copy. */
async function isLost(ports: ReadPorts, path: Path, version: Version, live: ReadonlySet<NodeNumber>): Promise<boolean> {
  if (!isInline(version)) return (await storesOf(ports, path, version, live)).some(isLostEverywhere);
  const configuration = await ports.holder.configurationOf(path);
  const read = { path, want: Want.CONTENT, version: version.version };
  const pieces = new Pieces(version);
  for (const node of replicasOf(configuration)) {
    if (!live.has(node)) return false;
    const answer = await ports.peers.call(node, configuration, { read }, QUORUM_TIMEOUT_MS).catch(ignoreFailure);
    if (!answer?.held || (pieces.add(answer.held.content) && pieces.content)) return false;
  }
  return version.sizeBytes > 0;
}
