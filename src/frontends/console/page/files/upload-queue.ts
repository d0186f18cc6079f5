/** The queue of this browser's uploads. Larger files are sent in parts, so that any size is possible and a retry resumes. */
import { markerOf } from "../../../../core/base/register-name.ts";
import { CHUNK_BYTES_MAX, PARTS_MAX } from "../../../../core/limits.ts";
import type { OverwriteCheck } from "../../models/model.ts";
import { addressOf, ask, Change, post, type Query, Refusal, reasonOf, refusalIn, UnknownOutcome } from "../common/server.ts";
import { filesChanged, Signal, warnBeforeLeaving } from "../common/signal.ts";
import { formatObstacle, obstaclesTo } from "./taken-names.ts";

const PART_BYTES = 8 * 2 ** 20;
/** The largest request body that a server accepts. */
const PART_BYTES_MAX = CHUNK_BYTES_MAX;
/** Browsers open six connections to a server, and the rest of the console needs some. */
const IN_FLIGHT = 3;

/**
 * The user has to decide in the states `asking`, where the file exists, and `clashing`, where a file and a folder would share a
 * name. `skipped` includes cancelled uploads. An upload in the state `unknown` may have been stored.
 */
type State = "waiting" | "sending" | "asking" | "clashing" | "failed" | "unknown" | "done" | "skipped";

/** A chosen file with its path relative to the target folder. An empty folder has no file. */
export type ChosenFile = readonly [name: string, file: File | undefined];

export interface Upload {
  readonly id: number;
  readonly path: string;
  /** Undefined for an empty folder. */
  readonly file: File | undefined;
  state: State;
  sentBytes: number;
  /** Why it has failed, or what it clashes with. */
  reason?: string;
  /** What the user was told about the file that this upload replaces. */
  replaces?: OverwriteCheck & { readonly hasChanged: boolean };
  /** The multipart upload, and how many of its parts are stored. */
  multipart?: { readonly upload: string; readonly parts: number } | undefined;
  /** The request that stores the file. While its outcome is unknown, a retry repeats it. */
  last?: LastRequest;
  abort?: AbortController;
}

interface LastRequest {
  readonly query: Readonly<Record<string, string>>;
  readonly change: Change;
}

export const queueChanged = new Signal(100);
let uploads: readonly Upload[] = [];
/** The waiting uploads, with the next one last. */
let waiting: Upload[] = [];
let [lastId, sending] = [0, 0];
warnBeforeLeaving(() => !uploads.every(isFinished));

export function allUploads(): readonly Upload[] {
  return uploads;
}

export function isFinished({ state }: Upload): boolean {
  return state === "done" || state === "skipped";
}

export function enqueue(directory: string, files: readonly ChosenFile[]): void {
  const folder = markerOf(directory);
  const added = files.map(
    ([name, file]): Upload => ({ id: ++lastId, path: folder + name, file, state: "waiting", sentBytes: 0 }),
  );
  uploads = (uploads.every(isFinished) ? [] : uploads).concat(added);
  queueChanged.now();
  void startUnlessClashing(added, folder);
}

async function startUnlessClashing(added: readonly Upload[], folder: string): Promise<void> {
  const newName = ({ path, file }: Upload): string => (file === undefined ? markerOf(path) : path);
  // If the server does not answer, each upload reports that.
  const obstacles = await obstaclesTo(added.map(newName), folder).catch(() => undefined);
  for (const upload of added) {
    const obstacle = obstacles?.get(newName(upload));
    if (upload.state !== "waiting" || !obstacle?.isOtherKind) continue;
    upload.state = "clashing";
    upload.reason = formatObstacle(obstacle);
  }
  resume(added.filter(({ state }) => state === "waiting"));
}

/** Queues uploads again after a failure, or after the user has agreed that they replace files. */
export function resume(some: readonly Upload[]): void {
  for (const upload of some) upload.state = "waiting";
  waiting = some.toReversed().concat(waiting);
  sendNext();
  queueChanged.now();
}

/** An upload whose last request has been sent cannot be cancelled any more, and ends as it would have. */
export function cancel(some: readonly Upload[]): void {
  for (const upload of some) {
    if (upload.state === "sending") upload.abort?.abort();
    else if (!isFinished(upload)) skip(upload);
  }
  queueChanged.now();
}

export function clearUploads(): void {
  cancel(uploads);
  uploads = uploads.filter((upload) => !isFinished(upload));
  queueChanged.now();
}

function skip(upload: Upload): void {
  upload.state = "skipped";
  // If this fails, the cluster discards the parts when they have expired.
  if (upload.multipart) post("abort-upload", { path: upload.path, upload: upload.multipart.upload }).catch(() => undefined);
}

function sendNext(): void {
  while (sending < IN_FLIGHT) {
    const upload = waiting.pop();
    if (upload === undefined) return;
    if (upload.state !== "waiting") continue;
    sending += 1;
    void attempt(upload).finally(() => {
      sending -= 1;
      sendNext();
      queueChanged.soon();
      if (sending === 0) filesChanged.now();
      else filesChanged.soon();
    });
  }
}

async function attempt(upload: Upload): Promise<void> {
  upload.state = "sending";
  upload.abort = new AbortController();
  const { signal } = upload.abort;
  try {
    upload.state = upload.file === undefined ? await createFolder(upload) : await store(upload, upload.file, signal);
  } catch (error) {
    if (signal.aborted && !(error instanceof UnknownOutcome)) return skip(upload);
    upload.state = error instanceof UnknownOutcome ? "unknown" : "failed";
    upload.reason = reasonOf(error);
  }
}

async function createFolder({ path }: Upload): Promise<State> {
  await post("create-folder", { path, mayExist: "" });
  return "done";
}

/** @throws Refusal; TypeError: the server does not answer; AbortError */
async function store(upload: Upload, file: File, signal: AbortSignal): Promise<State> {
  if (!upload.last?.change.isInDoubt) upload.last = await planLastRequest(upload, file, signal);
  const { last } = upload;
  if (last === undefined) return "asking";
  if (file.size > PART_BYTES) await storeInParts(upload, file, last, signal);
  else await last.change.send((headers) => put(upload, "content", last.query, file, 0, signal, headers));
  upload.sentBytes = file.size;
  return "done";
}

/** Returns undefined if the user must agree first that a file is replaced. */
async function planLastRequest(upload: Upload, file: File, signal: AbortSignal): Promise<LastRequest | undefined> {
  const { path, replaces } = upload;
  const now = await ask<OverwriteCheck>("at-stake", { path }, { signal });
  if (now.version > 0 && (now.version !== replaces?.version || (now.isLostForGood && !replaces.isLostForGood))) {
    upload.replaces = { ...now, hasChanged: replaces !== undefined };
    return undefined;
  }
  if (now.version === 0) upload.replaces = undefined;
  // A file or a version that appears meanwhile is not replaced.
  const query = { path, type: file.type, ...(now.version === 0 ? { ifAbsent: "" } : { current: String(now.version) }) };
  return { query, change: new Change() };
}

async function storeInParts(upload: Upload, file: File, last: LastRequest, signal: AbortSignal): Promise<void> {
  const partBytes = Math.max(PART_BYTES, Math.ceil(file.size / PARTS_MAX));
  if (partBytes > PART_BYTES_MAX) throw new Refusal("The file is too large for a browser. In a terminal, run: qdfs put");
  const parts = Math.ceil(file.size / partBytes);
  const id = (): Readonly<Record<string, string>> => (upload.multipart ? { upload: upload.multipart.upload } : {});
  for (let number = (upload.multipart?.parts ?? 0) + 1; number <= parts; number++) {
    const start = (number - 1) * partBytes;
    const query = { path: upload.path, number, totalBytes: file.size, ...id() };
    const answer = await put(upload, "part", query, file.slice(start, start + partBytes), start, signal);
    upload.multipart = { upload: answer.upload, parts: number };
  }
  signal.throwIfAborted();
  try {
    await post("upload", { ...last.query, parts, ...id() }, {}, last.change);
  } catch (error) {
    if (error instanceof Refusal && error.field === "parts") upload.multipart = undefined; // so a retry starts again
    throw error;
  }
}

/** Sends a body with XMLHttpRequest, because `fetch` does not report its progress. `start`: the body's offset in the file. */
function put(
  upload: Upload,
  call: string,
  query: Query,
  body: Blob,
  start: number,
  signal: AbortSignal,
  headers: Readonly<Record<string, string>> = {},
) {
  return new Promise<{ readonly upload: string }>((resolve, reject) => {
    const cancelled = new Refusal("The upload was cancelled.");
    if (signal.aborted) throw cancelled;
    const request = new XMLHttpRequest();
    const abort = (): void => {
      reject(cancelled);
      request.abort();
    };
    request.open("PUT", addressOf(call, query));
    for (const [name, value] of Object.entries(headers)) request.setRequestHeader(name, value);
    request.responseType = "json";
    request.upload.onprogress = ({ loaded }) => {
      upload.sentBytes = start + loaded;
      queueChanged.soon();
    };
    // Once the server has the whole body, it may store it. Only its answer tells.
    let isSent = body.size === 0;
    request.upload.onload = () => {
      isSent = true;
      signal.removeEventListener("abort", abort);
    };
    request.onloadend = () => {
      signal.removeEventListener("abort", abort);
      const { status, response } = request;
      if (status === 200 && response !== null) return resolve(response);
      if (response?.code === "NOT_FOUND") upload.multipart = undefined; // it has expired, so a retry starts again
      if (response?.message !== undefined) return reject(refusalIn(response));
      // A proxy may have passed the whole body on before it gave up.
      const mayHaveArrived = status >= 500 || (status < 400 && (isSent || upload.last?.change.isInDoubt));
      if (mayHaveArrived) return reject(new TypeError("the answer was lost"));
      const reason =
        status === 0 ? "The connection was lost, or the file cannot be read." : `The server answered with status ${status}.`;
      reject(new Refusal(reason));
    };
    signal.addEventListener("abort", abort);
    request.send(body);
  });
}
