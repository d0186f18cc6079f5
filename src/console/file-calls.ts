/** The web console's API calls for files, each with the S3 rights that it needs. */

import { QdfsError } from "../base/errors.ts";
import { markerOf } from "../base/register-name.ts";
import { parseCount } from "../base/units.ts";
import type { PutResult } from "../client/types.ts";
import { LIST_PAGE_MAX } from "../limits.ts";
import { downloadZip, prepareZip } from "./archive.ts";
import { eachItem } from "./batch.ts";
import { type Call, type ConsoleRequest, operatorCall, perKeyCall, s3Call, type UncheckedRequest } from "./call.ts";
import { download, preview, view } from "./content.ts";
import { createFolder, move, remove, requireNoBucket, restore } from "./file-changes.ts";
import type { BatchItem, Outcome } from "./file-model.ts";
import { copies, details, ENTRIES_MAX, folder, folderRights, namesIn, type Page, tree, visibleVersions } from "./files.ts";
import { atStake, keeping } from "./keeping.ts";
import { onCreation, onFolder, onObject, onVersionsOf } from "./needs.ts";
import { count, own, path, text, version } from "./query.ts";
import { purge, trash } from "./trash.ts";
import { abortUpload, completeUpload, put, putPart } from "./uploads.ts";

export const FILE_CALLS: readonly (readonly [string, Call])[] = [
  ["GET files", perKeyCall((asked) => folder(asked, path(asked.query), page(asked.query)))],
  ["GET names", perKeyCall((asked) => namesIn(asked, path(asked.query), text(asked.query, "begin"), page(asked.query)))],
  ["GET tree", perKeyCall((asked) => tree(asked, path(asked.query), page(asked.query)))],
  ["GET folder-rights", perKeyCall((asked) => folderRights(asked, path(asked.query)))],
  ["GET trash", perKeyCall((asked) => trash(asked, path(asked.query), page(asked.query)))],
  [
    "GET keeping",
    s3Call(
      (query) => [onFolder("ListBucket", path(query))],
      (asked) => keeping(asked, path(asked.query)),
    ),
  ],
  ["GET copies", operatorCall(({ client, query }) => copies(client, query.getAll("path").map(own)))],
  ["GET file", objectCall("GetObject", details)],
  [
    "GET versions",
    s3Call(
      (query) => [onVersionsOf(path(query))],
      (asked) => visibleVersions(asked, path(asked.query), asked.query.has("below") ? count(asked.query, "below") : undefined),
    ),
  ],
  ["GET content", versionCall((asked, file) => download(asked, file, version(asked.query)))],
  ["GET preview", versionCall((asked, file) => preview(asked, file, version(asked.query), text(asked.query, "bytes")))],
  ["GET view", objectCall("GetObject", (asked, file) => view(asked, file, count(asked.query, "current")))],
  ["POST zip", perKeyCall((asked) => prepareZip(asked, path(asked.query)))],
  ["GET zip", perKeyCall((asked) => downloadZip(asked, path(asked.query)))],
  ["GET at-stake", preparationCall(atStake)],
  ["PUT content", uploadCall(put)],
  ["PUT part", preparationCall(putPart)],
  ["POST upload", uploadCall(completeUpload)],
  ["POST abort-upload", objectCall("AbortMultipartUpload", abortUpload)],
  [
    "POST create-folder",
    s3Call(
      (query) => [onCreation(markerOf(path(query)))],
      (asked) => createFolder(asked, path(asked.query)),
    ),
  ],
  ["POST restore", perKeyCall(async (asked) => shown(asked, await restore(asked, path(asked.query), version(asked.query))))],
  [
    "POST remove",
    objectCall("DeleteObject", async (asked, file) => {
      const removed = await remove(asked, file, asked.query.has("toTrash"));
      return { ...shown(asked, removed), isInTrash: removed.isInTrash };
    }),
  ],
  ["POST remove-files", perKeyCall((asked) => eachItem(asked, (item) => removeItem(asked, item)))],
  ["POST move-files", batchCall((asked, item) => move(asked, item.path, required(item.to, "to")))],
  ["POST restore-files", batchCall((asked, item) => restore(asked, item.path, 0))],
  ["POST purge-files", batchCall((asked, item) => purge(asked, item.path, required(item.version, "version")))],
];

type FileHandler = (asked: ConsoleRequest, file: string) => Promise<object>;

/** A call that needs one right to the file that its query names. */
function objectCall(action: Parameters<typeof onObject>[0], handle: FileHandler): Call {
  return s3Call(
    (query) => [onObject(action, path(query))],
    (asked) => handle(asked, path(asked.query)),
  );
}

/** A call that prepares an upload. It replaces no file, and the call that does is checked again. */
function preparationCall(handle: FileHandler): Call {
  return s3Call(
    (query) => [onCreation(path(query))],
    (asked) => handle(asked, path(asked.query)),
  );
}

/** A call that makes an upload the current version. With `ifAbsent` in its query, it replaces no file. */
function uploadCall(store: (asked: ConsoleRequest, file: string) => Promise<PutResult>): Call {
  return s3Call(
    (query) => [query.has("ifAbsent") ? onCreation(path(query)) : onObject("PutObject", path(query))],
    async (asked) => shown(asked, await store(asked, path(asked.query))),
  );
}

/** A call that reads the version that its query names. */
function versionCall(handle: FileHandler): Call {
  return s3Call(
    (query) => [onObject("GetObject", path(query), version(query))],
    (asked) => handle(asked, path(asked.query)),
  );
}

function batchCall(change: (asked: UncheckedRequest, item: BatchItem) => Promise<unknown>): Call {
  return perKeyCall((asked) => eachItem(asked, (item) => change(asked, item).then(() => ({}))));
}

async function removeItem(asked: UncheckedRequest, { path: file }: BatchItem): Promise<Omit<Outcome, "path">> {
  const permitted = await asked.permit(onObject("DeleteObject", file));
  requireNoBucket(file, "deleted");
  const { isInTrash } = await remove(permitted, file, asked.query.has("toTrash"));
  return { isInTrash };
}

/** The result of a change names DataNodes, which only operators may see. */
function shown({ rights }: UncheckedRequest, result: { readonly path: string; readonly version: number }): object {
  return rights.isOperator ? result : { path: result.path, version: result.version };
}

/** @throws QdfsError BAD_USAGE */
function page(query: URLSearchParams): Page {
  return {
    after: query.get("after") ?? "",
    limit: parseCount(query.get("limit") ?? `${ENTRIES_MAX}`, "limit", 1, LIST_PAGE_MAX),
  };
}

/** @throws QdfsError BAD_REQUEST */
function required<Value>(value: Value | undefined, name: string): Value {
  if (value === undefined) throw new QdfsError("BAD_REQUEST", `the request has no ${name}`);
  return value;
}
