/** The web console's API calls for files, each with the S3 rights that it needs. */

import type { PutResult } from "../../../client/types.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import { markerOf } from "../../../core/base/register-name.ts";
import { parseCount } from "../../../core/base/units.ts";
import { LIST_PAGE_MAX } from "../../../core/limits.ts";
import { count, path, requireUserPath, text, version } from "../buckets/query.ts";
import type { BatchItem, Outcome } from "../models/file-model.ts";
import { eachItem } from "../requests/batch.ts";
import { type Call, type ConsoleRequest, operatorCall, perKeyCall, s3Call, type UncheckedRequest } from "../requests/call.ts";
import { download, preview, view } from "../requests/content.ts";
import { checkOverwrite, deletionRule } from "../requests/deletion-rules.ts";
import { onCreation, onFolder, onObject, onVersionsOf } from "../requests/needs.ts";
import { type DoneCheck, isMoved, isRemoved, isRestored, unlessDone } from "./already-done.ts";
import { downloadZip, prepareZip } from "./archive.ts";
import { setLegalHold, setTags } from "./file-attributes.ts";
import { createFolder, move, remove, requireNoBucket, restore } from "./file-changes.ts";
import { copies, details, ENTRIES_MAX, folder, folderRights, markedVersions, namesIn, type Page, tree } from "./files.ts";
import { pastFolder, previewRollback, removeUnchanged, rollBack } from "./past.ts";
import { purge, trash } from "./trash.ts";
import { abortUpload, completeUpload, put, putPart } from "./uploads.ts";

export const FILE_CALLS: readonly (readonly [string, Call])[] = [
  ["GET files", perKeyCall((request) => folder(request, path(request.query), page(request.query)))],
  [
    "GET names",
    perKeyCall((request) => namesIn(request, path(request.query), text(request.query, "begin"), page(request.query))),
  ],
  ["GET tree", perKeyCall((request) => tree(request, path(request.query), page(request.query)))],
  ["GET folder-rights", perKeyCall((request) => folderRights(request, path(request.query)))],
  ["GET trash", perKeyCall((request) => trash(request, path(request.query), page(request.query)))],
  [
    "GET keeping",
    s3Call(
      (query) => [onFolder("ListBucket", path(query))],
      (request) => deletionRule(request, path(request.query)),
    ),
  ],
  ["GET copies", operatorCall(({ client, query }) => copies(client, query.getAll("path").map(requireUserPath)))],
  ["GET file", objectCall("GetObject", details)],
  [
    "GET versions",
    s3Call(
      (query) => [onVersionsOf(path(query))],
      (request) =>
        markedVersions(request, path(request.query), request.query.has("below") ? count(request.query, "below") : undefined),
    ),
  ],
  ["GET content", versionCall((request, file) => download(request, file, version(request.query)))],
  ["GET preview", versionCall((request, file) => preview(request, file, version(request.query), text(request.query, "bytes")))],
  ["GET view", objectCall("GetObject", (request, file) => view(request, file, count(request.query, "current")))],
  ["POST zip", perKeyCall((request) => prepareZip(request, path(request.query)))],
  ["GET zip", perKeyCall((request) => downloadZip(request, path(request.query)))],
  ["GET at-stake", preparationCall(checkOverwrite)],
  ["PUT content", uploadCall(put)],
  ["PUT part", preparationCall(putPart)],
  ["POST upload", uploadCall(completeUpload)],
  ["POST abort-upload", objectCall("AbortMultipartUpload", abortUpload)],
  [
    "POST create-folder",
    s3Call(
      (query) => [onCreation(markerOf(path(query)))],
      (request) => createFolder(request, path(request.query)),
    ),
  ],
  [
    "POST restore",
    perKeyCall(async (request) => {
      const { query } = request;
      const seen = query.has("current") ? count(query, "current") : undefined;
      return shown(request, await restore(request, path(query), version(query), seen));
    }),
  ],
  [
    "POST remove",
    objectCall("DeleteObject", async (request, file) => {
      const removed = await remove(request, file, request.query.has("toTrash"));
      return { ...shown(request, removed), isInTrash: removed.isInTrash };
    }),
  ],
  ["POST tags", perKeyCall(setTags)],
  ["POST legal-hold", perKeyCall(setLegalHold)],
  [
    "POST remove-files",
    perKeyCall((request) => eachItem(request, (item) => unlessDone(isRemoved, request, item, removeItem(request, item)))),
  ],
  ["POST move-files", batchCall((request, item) => move(request, item.path, required(item.to, "to")), isMoved)],
  ["POST restore-files", batchCall((request, item) => restore(request, item.path, item.isMoved ? "moved" : 0), isRestored)],
  [
    "POST purge-files",
    perKeyCall((request) =>
      eachItem(request, (item) => purge(request, item.path, required(item.version, "version"), item.isMoved)),
    ),
  ],
  [
    "GET past",
    perKeyCall((request) => pastFolder(request, path(request.query), count(request.query, "at"), page(request.query))),
  ],
  ["GET rollback", perKeyCall((request) => previewRollback(request, path(request.query), count(request.query, "at")))],
  [
    "POST rollback-files",
    batchCall((request, item) => rollBack(request, item.path, required(item.version, "version"), count(request.query, "at"))),
  ],
  [
    "POST remove-unchanged-files",
    batchCall((request, item) => removeUnchanged(request, item.path, required(item.version, "version"))),
  ],
];

type FileHandler = (request: ConsoleRequest, file: string) => Promise<object>;

/** A call that needs one right to the file that its query names. */
function objectCall(action: Parameters<typeof onObject>[0], handle: FileHandler): Call {
  return s3Call(
    (query) => [onObject(action, path(query))],
    (request) => handle(request, path(request.query)),
  );
}

/** A call that prepares an upload. It replaces no file, and the call that does is checked again. */
function preparationCall(handle: FileHandler): Call {
  return s3Call(
    (query) => [onCreation(path(query))],
    (request) => handle(request, path(request.query)),
  );
}

/** A call that makes an upload the current version. With `ifAbsent` in its query, it replaces no file. */
function uploadCall(store: (request: ConsoleRequest, file: string) => Promise<PutResult>): Call {
  return s3Call(
    (query) => [query.has("ifAbsent") ? onCreation(path(query)) : onObject("PutObject", path(query))],
    async (request) => shown(request, await store(request, path(request.query))),
  );
}

/** A call that reads the version that its query names. */
function versionCall(handle: FileHandler): Call {
  return s3Call(
    (query) => [onObject("GetObject", path(query), version(query))],
    (request) => handle(request, path(request.query)),
  );
}

function batchCall(change: (request: UncheckedRequest, item: BatchItem) => Promise<unknown>, isDone?: DoneCheck): Call {
  return perKeyCall((request) =>
    eachItem(request, (item) =>
      unlessDone(
        isDone,
        request,
        item,
        change(request, item).then(() => ({})),
      ),
    ),
  );
}

async function removeItem(request: UncheckedRequest, { path: file, version: seen }: BatchItem): Promise<Omit<Outcome, "path">> {
  const permitted = await request.permit(onObject("DeleteObject", file));
  requireNoBucket(file, "deleted");
  const { isInTrash } = await remove(permitted, file, request.query.has("toTrash"), seen);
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
