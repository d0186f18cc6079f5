/** One run of a backup. It writes packs and lists, and last the generation, so an interruption never leaves half of one. */

import { randomBytes } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import type { Client } from "../../../client/client.ts";
import { forEachConcurrently, inParallel } from "../../../core/base/concurrency/parallel.ts";
import { codeOf, ignoreFailure, isOperatingFailure, messageOf, QdfsError } from "../../../core/base/errors.ts";
import { formatMany, formatSize } from "../../../core/base/units.ts";
import { VERSION } from "../../../core/base/version.ts";
import type { BackupFinding } from "../../../core/cluster/health/backup-status.ts";
import { FILES_IN_FLIGHT } from "../../../core/limits.ts";
import type { Runtime } from "../../../core/ports.ts";
import type { NameEntry } from "../../../core/wire/generated/messages.ts";
import { Buckets } from "../../../frontends/buckets/buckets.ts";
import { LeftOutRecord } from "../../../frontends/buckets/left-out.ts";
import type { Progress } from "../../sync/progress.ts";
import type { Backup } from "../format/backup.ts";
import { withNotes } from "../format/notes.ts";
import { DAMAGED, GENERATIONS, type Generation, LISTS, numberOf, PACKS, type Problem, padded } from "../format/records.ts";
import { recordAdoption, requireRestoresFinished } from "../restore/take-over.ts";
import { readStoreSettings } from "../settings/read-settings.ts";
import type { SavedSettings } from "../settings/saved-settings.ts";
import { EarlierLines, interruptedLists } from "./earlier-lines.ts";
import { isExcluded, readIncludedBytes } from "./exclusions.ts";
import { type ExpiryResult, expire } from "./expire.ts";
import { describeInexact, inexactFindings, missedMoment } from "./inexact.ts";
import { requirePlainAllowed } from "./init.ts";
import { ListWriter } from "./list-writer.ts";
import type { BackupLock } from "./lock.ts";
import { Merge } from "./merge.ts";
import { requireOutsideDataDirectory, requireOutsideStore } from "./outside-store.ts";
import { PackWriter } from "./pack-writer.ts";
import { writeRescueFiles } from "./rescue-files.ts";
import { RetentionPolicy, type RetentionRequest } from "./retention-policy.ts";
import { SavedPieces } from "./saved-pieces.ts";
import { requireSavableSize, sizeFindings } from "./size-limit.ts";
import { Snapshot } from "./snapshot.ts";
import { epochOf, listNames, listStore } from "./store-listing.ts";
import { readStoredPacks, sizesIn } from "./stored-packs.ts";
import { isSetupNote, surveyTarget } from "./survey.ts";
import { findUnrestored } from "./unrestored.ts";

const PROBLEMS_RECORDED = 1_000;
const PASSES_MAX = 3;
const DAMAGE_ALARMS: readonly string[] = ["corrupt", "damaged-database"];
const NOTHING_EXPIRED: ExpiryResult = { expiredGenerations: 0, freedBytes: 0, retainedBytes: 0 };

export interface SaveOptions extends RetentionRequest {
  readonly client: Client;
  readonly runtime: Runtime;
  readonly backup: Backup;
  /** The run takes and releases it. */
  readonly lock: BackupLock;
  readonly progress: Pick<Progress, "advance" | "spare" | "expect">;
  readonly warn: (text: string) => void;
  readonly onProblem: (problem: Problem) => void;
  /** Called as names or content arrive from the store. The target can be idle for hours if it has that content already. */
  readonly onProgress?: () => void;
}

interface Run extends SaveOptions {
  readonly policy: RetentionPolicy;
}

interface Written {
  readonly generation: Generation;
  readonly changedFiles: number;
  readonly addedBytes: number;
}

interface Settled extends Written {
  /** The top-level directories with a trash that are not saved as of one moment. */
  readonly missedMoment: readonly string[];
}

export interface SavedBackup extends Settled, ExpiryResult {
  readonly backupId: string;
  /** A shorter period has not been applied. `heldBack` says why. */
  readonly needsYes?: boolean;
  /** What `doctor` reports until the next run. */
  readonly findings: readonly BackupFinding[];
}

/** Adds a generation, which is incomplete if it has problems. @throws QdfsError of the store or the target */
export async function saveStore(options: SaveOptions): Promise<SavedBackup> {
  const { client, backup, lock, warn } = options;
  await client.refreshMap();
  if (!backup.isEncrypted) requirePlainAllowed(client);
  requireOutsideDataDirectory(backup.target);
  if (options.adopts && !options.accepts) await requireRestoresFinished(client);
  return await lock.holding(async () => {
    await requireOutsideStore(client, backup.target, lock);
    const names = await backup.generationNames();
    const previous = await previousGeneration(options, names);
    const policy = await RetentionPolicy.begin(options, previous);
    const written = await writeUntilSettled({ ...options, policy }, numberOf(names.at(-1) ?? "0") + 1, previous);
    await commit(options, written.generation);
    await policy.finish();
    if (options.adopts) await recordAdoption(client);
    const findings = [...sizeFindings(written.generation), ...inexactFindings(written.generation)];
    let expired = NOTHING_EXPIRED;
    let needsYes: string | undefined;
    try {
      if (written.generation.problemCount === 0) {
        needsYes = await policy.shorten(written.generation);
        const { keepMs, keepMonthly } = policy.retention;
        expired = await expire(backup, lock, written.generation, { keepMs, keepMonthly });
      }
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      const advice = codeOf(error) === "CORRUPT" ? ". Delete that file to give up its generation" : "";
      findings.push({ kind: "backup-expiry-failed", what: `old generations could not be deleted: ${messageOf(error)}${advice}` });
    }
    findings.push(...(await surveyTarget(backup)));
    for (const finding of findings) if (!isSetupNote(finding) || previous === undefined) warn(finding.what);
    return { ...written, ...expired, ...(needsYes && { heldBack: needsYes, needsYes: true }), backupId: backup.id, findings };
  });
}

/** The newest generation that is intact. @throws QdfsError WRONG_CLUSTER */
async function previousGeneration(options: SaveOptions, names: readonly string[]): Promise<Generation | undefined> {
  const { backup, client, adopts, warn } = options;
  for (const name of names.toReversed()) {
    const generation = await backup.readGeneration(name).catch((error: unknown): undefined => {
      if (codeOf(error) !== "CORRUPT") throw error;
      warn(messageOf(error));
    });
    if (generation === undefined) continue;
    if (adopts || generation.clusterId === client.map.clusterId) return generation;
    throw new QdfsError(
      "WRONG_CLUSTER",
      `${backup.target.address} holds the backup of cluster ${generation.clusterId}, but this is cluster ${client.map.clusterId}`,
      {
        hint: "if this store replaces that one, restore it with `qdfs restore-backup --from`, and then back up once with --adopt",
      },
    );
  }
  return undefined;
}

/**
 * One pass is enough unless a bucket is inexact. Its newer files may rely on settings that were made during the run, such as a
 * Deny or object lock, so it is saved with its latest settings. If these have changed, or its new files are needed, another pass
 * follows. That pass continues from the lists of the last one, as after an interruption.
 */
async function writeUntilSettled(options: Run, number: number, previous: Generation | undefined): Promise<Settled> {
  const { client, runtime, warn } = options;
  const snapshot = await Snapshot.take(client, runtime, includedPages(options, listNames(client, runtime)));
  let { settings } = await readStoreSettings(client, runtime);
  let addedBytes = 0;
  for (let pass = 1; ; pass++) {
    const written = await writeFiles(options, number, previous, settings, snapshot);
    const lacksNewFiles = await snapshot.endPass();
    addedBytes += written.addedBytes;
    // A bucket that was deleted during the pass stays in this map, because its files may have been saved.
    const buckets = new Map(settings.buckets.map((bucket) => [bucket.name, bucket]));
    const latest = await readStoreSettings(client, runtime);
    const changed = latest.settings.buckets.filter(
      (bucket) => snapshot.inexact.has(`/${bucket.name}/`) && !isDeepStrictEqual(bucket, buckets.get(bucket.name)),
    );
    for (const bucket of changed) buckets.set(bucket.name, bucket);
    settings = { ...latest.settings, buckets: [...buckets.values()] };
    if ((lacksNewFiles || changed.length > 0) && pass < PASSES_MAX && written.generation.problemCount === 0) continue;
    for (const warning of latest.warnings) warn(warning);
    for (const { name } of changed)
      warn(`the settings of the bucket ${JSON.stringify(name)} changed while its files were read; the latest are saved`);
    const inexact = await describeInexact(client, runtime, snapshot);
    const generation = {
      ...written.generation,
      settings: withNotes(settings, { inexact, excluded: [...options.policy.excluded] }),
    };
    return { ...written, generation, addedBytes, missedMoment: await missedMoment(client, runtime, snapshot) };
  }
}

async function* includedPages(
  { policy, lock, onProgress }: Run,
  pages: AsyncIterable<readonly NameEntry[]>,
): AsyncGenerator<readonly NameEntry[]> {
  for await (const page of pages) {
    onProgress?.();
    // The merge must see this run's lock in any bucket, because it shows that the target is inside the store.
    yield page.filter(({ name }) => !isExcluded(policy.excluded, name) || name.endsWith(lock.name));
  }
}

/** Writes everything but the generation itself. */
async function writeFiles(
  options: Run,
  number: number,
  previous: Generation | undefined,
  settings: SavedSettings,
  snapshot: Snapshot,
): Promise<Written> {
  const { client, runtime, backup, lock, progress, warn } = options;
  const name = `${padded(number)}-${randomBytes(8).toString("hex")}`;
  const epoch = epochOf(client.map);
  const problems: Problem[] = [];
  let problemCount = 0;
  const onProblem = (problem: Problem): void => {
    if (++problemCount <= PROBLEMS_RECORDED) problems.push(problem);
    options.onProblem(problem);
  };
  const { excluded } = options.policy;
  const included = settings.buckets.filter((bucket) => !excluded.has(`/${bucket.name}/`));
  await forEachConcurrently(included, 4, (bucket) => reportLeftOut({ ...options, onProblem }, bucket.name));
  const includedBytes = await readIncludedBytes(client, excluded);
  requireSavableSize(includedBytes);
  progress.expect(includedBytes);

  const stored = await readStoredPacks(backup.target, previous);
  if (stored.brokenCount > 0)
    warn(`the backup has ${formatMany(stored.brokenCount, "missing or damaged pack")}; what the store still has is saved again`);
  const pieces = new SavedPieces(backup, stored, previous, number);
  const packs = new PackWriter(backup, pieces);
  const lists = new ListWriter(backup, name);
  const earlier = {
    previous: new EarlierLines(backup, previous?.lists ?? [], warn),
    interrupted: (await interruptedLists(backup, number)).map((found) => new EarlierLines(backup, found, warn)),
  };
  const onRead = (sizeBytes: number): void => {
    progress.advance(sizeBytes);
    options.onProgress?.();
  };
  const status = await client.status({ eventual: true }).catch(ignoreFailure);
  const hasDamage = status?.raised.some(({ alarm }) => DAMAGE_ALARMS.includes(alarm.kind)) ?? false;
  const merge = new Merge({ client, lock, hasDamage, stored, packs, lists, progress, onRead, onProblem, ...earlier });
  await merge.run(listStore(client, includedPages(options, listNames(client, runtime, true)), settings.buckets, snapshot));
  if (previous !== undefined && earlier.previous.hasGap) await backup.target.put(DAMAGED + previous.name, new Uint8Array());
  if (epochOf(await client.refreshMap()) !== epoch)
    throw new QdfsError("CONFLICT", "the store was restored during the backup; run the backup again");
  if (pieces.omittedBytes > 0)
    warn(
      `the index of saved content is full, so about ${formatSize(pieces.omittedBytes)} would be saved again if renamed or copied`,
    );

  const isAdoption = previous !== undefined && previous.clusterId !== client.map.clusterId;
  const next = { lists: lists.references, settings };
  const unrestored = isAdoption ? await findUnrestored(client, backup, previous, next) : undefined;
  const sizeOf = (id: string): number => packs.sizes.get(id) ?? stored.sizes.get(id) ?? 0;
  const generation: Generation = {
    name,
    startedAtMs: snapshot.startedAtMs,
    finishedAtMs: Math.floor(runtime.clock.wallMs()),
    clusterId: client.map.clusterId,
    writtenBy: VERSION,
    ...lists.totals,
    problemCount,
    problems,
    pins: await options.policy.pinsAfter(merge.losses, earlier.previous.hasGap, unrestored),
    lists: lists.references,
    packs: Array.from(lists.usedBytes, ([id, usedBytes]) => ({ id, sizeBytes: sizeOf(id), usedBytes })),
    settings,
  };
  return { generation, changedFiles: merge.changedFiles, addedBytes: packs.addedBytes };
}

/** This precedes the listing, so that an object that is fetched meanwhile is either reported or saved. */
async function reportLeftOut({ client, runtime, onProblem }: SaveOptions, bucket: string): Promise<void> {
  if ((await new Buckets(client, runtime).readSettings(bucket))?.leftOut !== "pending") return;
  const check = async (path: string): Promise<void> => {
    if ((await client.leftOut.read(path)) !== undefined)
      onProblem({ path, why: "the move from MinIO has left it out; fetch it with `qdfs import --left-out`, or delete it" });
  };
  try {
    await inParallel(new LeftOutRecord(client, bucket).paths(), { count: FILES_IN_FLIGHT, weight: 0 }, () => 0, check);
  } catch (error) {
    if (!isOperatingFailure(error)) throw error;
    onProblem({ path: `/${bucket}/`, why: `the move from MinIO may have left objects out: ${messageOf(error)}` });
  }
}

async function commit({ backup, lock, warn }: SaveOptions, generation: Generation): Promise<void> {
  const { target } = backup;
  const folder = `${LISTS}${generation.name}/`;
  const [packSizes, listSizes] = [await sizesIn(target, PACKS), await sizesIn(target, folder)];
  await lock.confirm();
  const isIntact =
    generation.packs.every(({ id, sizeBytes }) => packSizes.get(id) === sizeBytes) &&
    generation.lists.every(({ name, sizeBytes }) => listSizes.get(name.slice(folder.length)) === sizeBytes);
  if (!isIntact) throw new QdfsError("CORRUPT", `${target.address} has lost or cut a file during the backup; run it again`);
  await writeRescueFiles(backup, warn);
  try {
    await backup.writeText(GENERATIONS + generation.name, Buffer.from(JSON.stringify(generation)));
    await lock.confirm();
  } finally {
    // If this process froze just before the write, another run may have deleted its packs.
    if (!lock.isHeld) await target.delete(GENERATIONS + generation.name);
  }
}
