/** Findings about erasure coding: stripes that lack shards, unassigned shards, and a code that would save space. */
import { typedName } from "../base/path.ts";
import { shellCommand } from "../base/shell.ts";
import { formatMany, formatSize } from "../base/units.ts";
import { codeCommand } from "../cluster/capacity/code-advice.ts";
import { storedBytesOf } from "../cluster/capacity/compression.ts";
import { whyCodeDoesNotFit } from "../cluster/capacity/domains.ts";
import { AUTO_COMMAND } from "../cluster/capacity/protection-advice.ts";
import {
  type Code,
  DOWN_NODE_LIMIT,
  formatCode,
  formatStorageWork,
  thinStripes,
  waitingPlaces,
} from "../cluster/capacity/storage.ts";
import { fittingCode, riskOf } from "../cluster/capacity/storage-plan.ts";
import { lacksShards } from "../cluster/health/health.ts";
import { deadOf, isGone, placeable, standingOf } from "../cluster/map/standing.ts";
import { isOwnersQuorum } from "../cluster/quorum/quorum-source.ts";
import { MIB } from "../limits.ts";
import { Standing } from "../wire/generated/messages.ts";
import { addition, drainCancellation } from "./disk-advice.ts";
import { awayIn } from "./exposure.ts";
import { type DoctorFinding, finding, nodeList } from "./finding.ts";
import { answering, type Observations } from "./observations.ts";
import { giveUpHints, startHints } from "./servers.ts";

/** An erasure code is only suggested for clusters that store at least this many bytes. */
const WORTH_CODING_BYTES = 10 * 1024 * MIB;

export function shardFindings(observations: Observations): readonly DoctorFinding[] {
  return [unreadable, thin, fewerCopies, emptyPlaces, keptShards, changing, codeFits].flatMap((look) => look(observations));
}

function hintsToStart(observations: Observations): readonly string[] {
  return startHints(observations, awayIn(observations.map, answering(observations)));
}

function unreadable(observations: Observations): readonly DoctorFinding[] {
  const files = observations.files?.fewShards ?? [];
  const count = observations.status?.storage?.unreadable ?? 0;
  if (count + files.length === 0 && !lacksShards(observations.map, answering(observations))) return [];
  const chunks = count === 0 ? "some chunks" : formatMany(count, "chunk");
  return [
    finding("unreadable-stripes", "critical", `large files cannot be read: too few shards of ${chunks} are within reach`, {
      count: count || files.length || 1,
      examples: files.map(typedName),
      fix: [...hintsToStart(observations), "qdfs repair   # looks for shards and copies on all DataNodes"],
    }),
  ];
}

function thin(observations: Observations): readonly DoctorFinding[] {
  const storage = observations.status?.storage;
  const count = storage ? thinStripes(storage) : 0;
  if (!storage || count === 0) return [];
  const [last = 0] = storage.spares;
  const examples = storage.spares
    .slice(0, Math.max(1, storage.m))
    .flatMap((stripes, spare) => (stripes === 0 ? [] : [`${formatMany(stripes, "chunk")} can lose ${spare || "no"} more`]));
  const what = `shards of ${formatMany(count, "chunk")} are lost or out of reach${last > 0 ? ", and one more failure can lose files" : ""}`;
  const fix = [...hintsToStart(observations), "qdfs storage   # shows the rebuilding, and what it waits for"];
  return [finding("thin-stripes", last > 0 ? "critical" : "warning", what, { count, examples, fix })];
}

/**
 * A code protects only the content of large files. `qdfs recover` lowers N to the number of survivors, and the cluster returns to
 * at most three copies by itself. A recovery of such a cluster gives up several DataNodes. Otherwise the owner has chosen this.
 */
function fewerCopies({ map }: Observations): readonly DoctorFinding[] {
  const { storage, policy, gone = [] } = map;
  if (!storage || storage.m < policy.n) return [];
  const isChosen = gone.length + deadOf(map).size < 2;
  const raise = isOwnersQuorum(map) ? shellCommand`qdfs quorum set majority,n=${storage.m + 1}` : AUTO_COMMAND;
  const fix = [placeable(map).length > storage.m ? raise : `${raise}   # after you have added disks`];
  const what = `there are too few copies for the erasure code: ${riskOf(map)}`;
  return [finding("few-copies-for-code", isChosen ? "note" : "warning", what, { fix })];
}

function emptyPlaces({ map }: Observations): readonly DoctorFinding[] {
  const count = waitingPlaces(map);
  if (!map.storage || count === 0) return [];
  const what = `${formatMany(count, "place")} for shards have no DataNode: new files take more space, and lost shards are not rebuilt`;
  const draining = map.nodes.filter((node) => standingOf(node) === Standing.DRAINING);
  const other = formatCode(fittingCode({ ...map, storage: null }));
  return [
    finding("places-wait", "warning", what, {
      count,
      examples: [whyCodeDoesNotFit(map, map.storage) ?? []].flat(),
      fix: [
        addition(map, "on a machine that has few"),
        ...draining.map(({ number }) => drainCancellation(number)),
        shellCommand`qdfs storage set ${other} --dry-run`,
      ],
    }),
  ];
}

/** Reports shards that cannot be deleted, because a replica does not answer (P42). */
function keptShards(observations: Observations): readonly DoctorFinding[] {
  const { map, status } = observations;
  if (!map.storage && !status?.storage) return [];
  const live = answering(observations);
  const away = map.nodes.flatMap((node) => (live.has(node.number) || isGone(node) ? [] : [node.number]));
  if (away.length === 0) return [];
  return [
    finding("shards-kept", "warning", `disks fill faster without ${nodeList(away)}: ${DOWN_NODE_LIMIT}`, {
      count: away.length,
      fix: [...startHints(observations, away), ...giveUpHints(observations, away)],
    }),
  ];
}

function changing({ status }: Observations): readonly DoctorFinding[] {
  const storage = status?.storage;
  if (!storage || storage.waitingBytes + storage.restoringBytes + storage.moving === 0) return [];
  const what = `not everything is stored as ${formatCode(storage)} yet: ${formatStorageWork(storage)}`;
  const examples = storage.waitsFor.map((reason) => `waiting for: ${reason}`);
  return [finding("storage-changing", "note", what, { count: 1, examples, fix: ["qdfs storage   # shows the progress"] })];
}

function codeFits({ map, status }: Observations): readonly DoctorFinding[] {
  const code = map.storage ? undefined : fittingCode(map);
  if (code === undefined || status === undefined || storedBytesOf(status) < WORTH_CODING_BYTES) return [];
  const saved = formatSize(Math.round(storedBytesOf(status) * (map.policy.n - 1 - code.m / code.k)));
  const what = `the erasure code ${formatCode(code)} fits this cluster, and would free up to ${saved}`;
  return [codeFinding(code, what)];
}

/** Suggests this code. `what` says why. */
export function codeFinding(code: Code, what: string, ...flags: readonly string[]): DoctorFinding {
  const fix = [
    `${codeCommand(code, ...flags, "--dry-run")}   # shows what it saves, and what it survives`,
    codeCommand(code, ...flags),
  ];
  return finding("code-fits", "note", what, { fix });
}
