/**
 * The web console's API calls that list a folder as it was, and restore it. The caller's current rights apply. The past of a
 * file that has changed since needs the rights of a hidden version.
 */
import { missingThen, type PastFile } from "../../../client/files/past.ts";
import { versionDiffers } from "../../../client/files/preconditions.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import { markerOf, unmarked } from "../../../core/base/register-name.ts";
import { formatCount } from "../../../core/base/units.ts";
import { privateHeaders } from "../../../core/bucket-settings/public-acl.ts";
import type { WindowClocks } from "../../../core/cluster/retention/window.ts";
import { FILES_IN_FLIGHT } from "../../../core/limits.ts";
import type { NameEntry, Version } from "../../../core/wire/generated/messages.ts";
import { requireComplete } from "../../buckets/buckets.ts";
import { ObjectWrite, refuseIfCopy, WRITE_RULES } from "../../buckets/object-writes.ts";
import { storedId } from "../../buckets/versions.ts";
import { isInWindow, lossIn, refuseAmbiguous } from "../../past/coverage.ts";
import { losesPublicAcl, reverse } from "../../past/old-version.ts";
import { requireRestorable } from "../../past/restorable.ts";
import { RollbackPlan } from "../../past/rollback-plan.ts";
import type { Entry, Folder } from "../models/model.ts";
import type { RollbackPreview } from "../models/past-model.ts";
import type { ConsoleRequest, UncheckedRequest } from "../requests/call.ts";
import { isDeletionPermanent, settingsOf } from "../requests/deletion-rules.ts";
import { predatesBucket } from "../requests/earlier-bucket.ts";
import { onHiddenVersions } from "../requests/hidden-versions.ts";
import { onFolder, onObject } from "../requests/needs.ts";
import { applyDefaultLock, permitInherited, requireNoBucket } from "./file-changes.ts";
import { type Page, shownEntry } from "./files.ts";

/** The most changes that one preview holds. */
const CHANGES_MAX = 250_000;
const HIDDEN = "you may not see the past of some files";

interface PastRequest extends ConsoleRequest {
  readonly atMs: number;
  readonly clocks: WindowClocks;
  /** Collects the reasons why the answer may lack files. */
  readonly doubts: Set<string>;
}

/** @throws QdfsError ACCESS_DENIED, BAD_USAGE, NOT_FOUND, WRONG_STATE */
async function permitPast(unchecked: UncheckedRequest, folder: string, atMs: number): Promise<PastRequest> {
  const need = onFolder("ListBucketVersions", folder, { isRecursive: true });
  const request = await unchecked.permit(need);
  const { rights, client } = request;
  if (!rights.isOperator) {
    if (!(await rights.mayChangeBelow("DeleteObject", need.bucket, need.listing?.prefix ?? "")))
      throw new QdfsError("ACCESS_DENIED", "The past of a folder needs the permission s3:DeleteObject for its files.");
    if (predatesBucket(await settingsOf(request, markerOf(folder)), atMs))
      throw new QdfsError("NOT_FOUND", "The bucket did not exist at that time.");
  }
  const clocks = await client.clocks();
  refuseAmbiguous(clocks, atMs);
  if (atMs > clocks.fastestMs) throw new QdfsError("BAD_USAGE", "Choose a time in the past.");
  return { ...request, atMs, clocks, doubts: new Set() };
}

function stopIfAbandoned({ signal }: PastRequest): void {
  if (signal.aborted) throw new QdfsError("DEADLINE", "The browser has stopped waiting.");
}

async function maySee({ rights, doubts }: PastRequest, path: string): Promise<boolean> {
  const isAllowed = rights.isOperator || (await rights.allows(onHiddenVersions(path)));
  if (!isAllowed) doubts.add(HIDDEN);
  return isAllowed;
}

/** Call this after reading, because the window can shrink meanwhile. */
async function doubtsAbout(request: PastRequest, folder: string): Promise<string> {
  const loss = await lossIn(request, folder, request.atMs, await request.client.clocks());
  return [loss?.details.why, ...request.doubts].filter(Boolean).join("; ");
}

/** A page of the entries that a folder had. Its cursor is a name that it shows, so it reveals no hidden one. */
export async function pastFolder(unchecked: UncheckedRequest, folder: string, atMs: number, page: Page): Promise<Folder> {
  const request = await permitPast(unchecked, folder, atMs);
  const found: Entry[] = [];
  for (let [after, more] = [page.after || markerOf(folder), true]; more && found.length <= page.limit;) {
    stopIfAbandoned(request);
    const names = await request.client.names(markerOf(folder), { delimiter: "/", deleted: true, after, limit: FILES_IN_FLIGHT });
    request.doubts.add(names.incomplete);
    const entries = await Promise.all(names.entries.map((name) => pastEntry(request, name)));
    found.push(...entries.filter((entry) => entry !== undefined));
    after = names.entries.at(-1)?.name ?? after;
    more = names.more && names.entries.length > 0;
  }
  return {
    entries: found.slice(0, page.limit).map((entry) => ({ ...entry, path: unmarked(entry.path) })),
    next: found.length > page.limit ? (found[page.limit - 1]?.path ?? "") : "",
    incomplete: await doubtsAbout(request, folder),
  };
}

async function pastEntry(request: PastRequest, { name, group, deleted, writtenAtMs }: NameEntry): Promise<Entry | undefined> {
  const { client, atMs } = request;
  if (!group) return deleted && writtenAtMs <= atMs ? undefined : await visibleEntry(request, await client.pastFile(name, atMs));
  const below = client.past(unmarked(name), atMs, { allowIncomplete: true });
  for await (const file of below) {
    stopIfAbandoned(request);
    if (file.path.startsWith(name) && (await visibleEntry(request, file)) !== undefined)
      return { path: name, isDirectory: true, sizeBytes: 0, version: 0, changedAtMs: 0, by: "" };
  }
  request.doubts.add(below.incomplete);
  return undefined;
}

async function visibleEntry(request: PastRequest, { path, past, changed, isDropped }: PastFile): Promise<Entry | undefined> {
  if (isDropped && !(await isInWindow(request, path, request.atMs, request.clocks)))
    request.doubts.add("the versions that some files had then are no longer kept");
  if (past === undefined || (changed !== undefined && !(await maySee(request, path)))) return undefined;
  return shownEntry({ ...past, by: "" });
}

/** What a restore of the folder would change. @throws BucketError AccessDenied, ServiceUnavailable */
export async function previewRollback(unchecked: UncheckedRequest, folder: string, atMs: number): Promise<RollbackPreview> {
  const request = await permitPast(unchecked, folder, atMs);
  await refuseIfCopy(request, WRITE_RULES.consoleRestore, onFolder("ListBucket", folder).bucket);
  const plan = new RollbackPlan(request, folder, atMs, request.clocks);
  const lists: Omit<RollbackPreview, "doubt" | "isComplete"> = { reverted: [], undeleted: [], created: [], exceptions: [] };
  let [count, isComplete] = [0, true];
  const isListed = async (path: string): Promise<boolean> => {
    stopIfAbandoned(request);
    if (++count > CHANGES_MAX)
      throw new QdfsError("BAD_USAGE", `More than ${formatCount(CHANGES_MAX)} files have changed. Use \`qdfs restore -r --at\`.`);
    return path.startsWith(markerOf(folder)) && (await maySee(request, path));
  };
  for await (const step of plan.steps()) {
    const { path, kind } = step;
    const isShown = await isListed(path);
    isComplete &&= isShown && kind !== "lost";
    if (!isShown) continue;
    if (step.kind === "restore") {
      lists[step.current.tombstone ? "undeleted" : "reverted"].push({ path, version: step.current.version });
      if (losesPublicAcl(step)) lists.exceptions.push({ path, why: "Its public ACL is not restored." });
    } else lists.exceptions.push({ path, why: `Its version of that time ${kind === "lost" ? "is" : "may be"} gone.` });
  }
  requireComplete(plan.listing.incomplete);
  for (const { path, current, risk } of isComplete ? await plan.newFiles() : []) {
    if (!(await isListed(path))) continue;
    if (risk === undefined) lists.created.push({ path, version: current.version });
    else lists.exceptions.push({ path, why: `It is not deleted, because ${risk}.` });
  }
  return { ...lists, isComplete, doubt: await doubtsAbout(request, folder) };
}

/** Restores one file of a preview, if `seen` is still its current version. @throws QdfsError VERSION_DIFFERS, NOT_FOUND */
export async function rollBack(unchecked: UncheckedRequest, path: string, seen: number, atMs: number): Promise<void> {
  const { client } = await unchecked.permit(onObject("PutObject", path), onHiddenVersions(path));
  const { changed, isDropped } = await client.pastFile(path, atMs);
  const { earlier, current } = changed ?? {};
  const request = await unchecked.permit(onObject("GetObjectVersion", path, earlier?.version ?? Math.max(1, seen)));
  if (earlier === undefined || current === undefined) throw missingThen(path, isDropped);
  if (current.version !== seen) throw versionDiffers(path, current.version, seen);
  const reversal = { path, earlier, current };
  const written = losesPublicAcl(reversal) ? { ...earlier, headers: privateHeaders(earlier) } : earlier;
  await permitInherited(request, written, { path, version: earlier.version }, onObject("PutObject", path));
  if (!current.tombstone) await refuseLoss(request, path, current);
  const write = await ObjectWrite.begin(request, WRITE_RULES.consoleRestore, path);
  await write.requireRoom(earlier.sizeBytes);
  await requireRestorable(request, path, earlier);
  await applyDefaultLock(request, write, await reverse(request.client, reversal, request.by));
}

/** Deletes one new file of a preview, if `seen` is still its current version. @throws QdfsError VERSION_DIFFERS, WRONG_STATE */
export async function removeUnchanged(unchecked: UncheckedRequest, path: string, seen: number): Promise<void> {
  const request = await unchecked.permit(onObject("DeleteObject", path));
  requireNoBucket(path, "deleted");
  const current = await request.client.head(path);
  if (current?.version !== seen) throw versionDiffers(path, current?.version ?? 0, seen);
  await refuseLoss(request, path, current);
  await request.client.remove(path, { by: request.by, ifVersion: storedId(current) });
}

/** The page promises that a restore can be undone. @throws QdfsError WRONG_STATE */
async function refuseLoss(request: ConsoleRequest, path: string, current: Version): Promise<void> {
  if (await isDeletionPermanent(request, path, current))
    throw new QdfsError("WRONG_STATE", `${path} was left alone, because its bucket would not keep its current content`);
}
