/** Makes the record of a request to the web console, for the logs and their listeners. */

import type { Runtime } from "../../../core/ports.ts";
import type { RequestLog } from "../../s3/log/request-log.ts";
import { newRecord, type RequestRecord, recordFailure, type Subject, targetIn } from "../../s3/log/request-record.ts";
import { isStreamed } from "./content.ts";
import { changeOf } from "./logged-change.ts";

/** In these calls, the parameter `name` is a bucket. */
const BUCKET_CALL = /bucket|free-space|lifecycle|cors|notifications|retention/;

export interface ConsoleLog {
  readonly log: RequestLog;
  readonly runtime: Runtime;
  /** The response with which the server answers this error. */
  responseTo(thrown: unknown): Response;
}

/** Runs `answer`, and logs the request when the response ends. No response means that the request is not for the console. */
export async function runLogged<Answer extends Response | undefined>(
  { log, runtime, responseTo }: ConsoleLog,
  request: Request,
  client: string,
  answer: (record: RequestRecord) => Promise<Answer>,
): Promise<Answer | Response> {
  const startMs = runtime.clock.monotonicMs();
  const record = { ...newRecord("console", request.method, client), ...describe(request), requestId: runtime.random.hex(16) };
  const response = await answer(record).catch((thrown: unknown) => {
    recordFailure(record, thrown);
    return responseTo(thrown);
  });
  if (response === undefined) return response;
  const { status, headers } = response;
  headers.set("x-amz-request-id", record.requestId);
  record.status = status;
  // A refused document may be anything that was in the clipboard.
  if (status >= 400) record.value = describe(request).value;
  if (status < 400) record.receivedBytes = lengthOf(request);
  const firstByteMs = runtime.clock.monotonicMs() - startMs;
  const write = (): void => {
    log.write(record, startMs);
    if (!log.hasListeners) return;
    const target = request.url.replace(/^\w+:\/\/[^/]*/, "");
    // The files of the page say nothing about the store.
    if (!target.startsWith("/api/")) return;
    const [rawHeaders, responseHeaders] = [[...request.headers].flat(), Object.fromEntries(headers)];
    log.announce(record, startMs, { target, httpVersion: "1.1", rawHeaders, responseHeaders, firstByteMs });
  };
  if (request.method !== "HEAD") {
    if (headers.has("content-length") && !isStreamed(response)) record.sentBytes = lengthOf(response);
    else if (response.body !== null)
      return new Response(counted(response.body, lengthOf(response), request.signal, record, write), { status, headers });
  }
  write();
  return response;
}

/** Passes a body on and counts its bytes. Calls `onEnd` once, when the body is complete or has failed, or the client has left. */
function counted(
  body: ReadableStream<Uint8Array>,
  statedBytes: number,
  signal: AbortSignal,
  record: RequestRecord,
  onEnd: () => void,
): ReadableStream<Uint8Array> {
  const reader = body.getReader();
  let hasEnded = false;
  const end = (isComplete: boolean): void => {
    if (hasEnded) return;
    hasEnded = true;
    if (!isComplete && record.status < 400) record.error = "IncompleteResponse";
    onEnd();
  };
  if (signal.aborted) end(false);
  signal.addEventListener("abort", () => end(false));
  return new ReadableStream<Uint8Array>(
    {
      pull: async (controller) => {
        const read = await reader.read().catch(() => undefined);
        if (read?.done === false) {
          record.sentBytes += read.value.length;
          if (record.sentBytes === statedBytes) end(true);
          return controller.enqueue(read.value);
        }
        end(read !== undefined);
        if (read === undefined) controller.error();
        else controller.close();
      },
      cancel: async () => {
        end(false);
        await reader.cancel().catch(() => undefined); // a body that has failed has nothing to release
      },
    },
    { highWaterMark: 0 },
  );
}

export function subjectAt(path: string): Subject {
  const [, bucket, ...key] = path.split("/");
  return { bucket, key: key.join("/") };
}

function describe({ method, url }: Request): Subject & Pick<RequestRecord, "operation" | "s3Operation" | "value" | "target"> {
  const parsed = URL.parse(url);
  if (parsed === null) return { operation: method };
  const { pathname, searchParams: query } = parsed;
  const operation = `${method} ${pathname.replace(/^\/api\//, "")}`;
  const call = { operation, ...changeOf(operation, query) };
  if (BUCKET_CALL.test(pathname)) return { ...call, bucket: query.get("name") ?? undefined };
  return { ...call, ...subjectAt(query.get("path") ?? ""), target: targetIn(query) };
}

function lengthOf({ headers }: Request | Response): number {
  return Number(headers.get("content-length"));
}
