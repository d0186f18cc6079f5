/**
 * Keeps the connection of a slow API call open. Our servers and most reverse proxies close a connection that is silent for a
 * minute, but freeing the space of a large bucket, for example, takes longer.
 */
import type { Cancel, Timers } from "../../../core/ports.ts";
import { LATE_ANSWER_HEADER, type LateAnswer } from "../models/model.ts";

const SILENT_MS_MAX = 20_000;

const HEADERS = {
  [LATE_ANSWER_HEADER]: "1",
  "content-type": "application/json",
  "cache-control": "no-store",
  "x-content-type-options": "nosniff",
  "x-accel-buffering": "no",
};

export interface LateOptions {
  readonly timers: Timers;
  /** The response with which the server answers this error. */
  responseTo(thrown: unknown): Response;
}

/** If the request allows it and `answer` is slow, responds with a space at intervals, and then with a LateAnswer. */
export function keptAlive<Answer extends Response | undefined>(
  request: Request,
  { timers, responseTo }: LateOptions,
  answer: Promise<Answer>,
): Promise<Answer | Response> {
  if (!request.headers.has(LATE_ANSWER_HEADER)) return answer;
  return new Promise((resolve, reject) => {
    const cancel = timers.after(SILENT_MS_MAX, () =>
      resolve(new Response(lateBody(timers, answer.catch(responseTo)), { headers: HEADERS })),
    );
    answer.finally(cancel).then(resolve, reject);
  });
}

function lateBody(timers: Timers, answer: Promise<Response | undefined>): ReadableStream<Uint8Array> {
  const late = answer.then(lateAnswerOf);
  let cancel: Cancel;
  return new ReadableStream({
    start: (controller) => {
      const pad = (): void => {
        controller.enqueue(Buffer.from(" "));
        cancel = timers.after(SILENT_MS_MAX, pad);
      };
      pad();
      late
        .finally(() => cancel())
        .then((json) => {
          controller.enqueue(Buffer.from(JSON.stringify(json)));
          controller.close();
        })
        .catch(() => controller.error());
    },
    cancel: () => cancel(),
  });
}

/** Rejects for anything but JSON, because a download must not be read into memory. */
async function lateAnswerOf(response: Response | undefined): Promise<LateAnswer> {
  if (!response?.headers.get("content-type")?.startsWith("application/json")) {
    await response?.body?.cancel();
    throw new TypeError("the answer is not JSON");
  }
  const bytes = await response.arrayBuffer();
  const plain = response.headers.has("content-encoding") ? Bun.gunzipSync(bytes) : bytes;
  return { ok: response.ok, answer: JSON.parse(new TextDecoder().decode(plain)) };
}
