/** S3 clients that change the same few objects through several gateways, and record what they were told, for the checker. */
import { seededRandom } from "../../src/adapters/runtime/seeded-random.ts";
import type { Precondition, RecordedOperation } from "../../src/verify/check/history.ts";
import type { S3Gateway } from "../support/s3-gateway.ts";

const CLIENTS = 8;
const OBJECTS = 4;
/** Gets are the most frequent, since a client can only name a version that it has read. */
const REQUESTS = ["get", "get", "get", "create", "replace", "replace", "put", "remove", "remove if"] as const;

interface Known {
  readonly version: number;
  readonly etag: string;
}

interface Condition {
  readonly headers: Readonly<Record<string, string>>;
  readonly precondition?: Precondition;
}

type Told = Pick<RecordedOperation, "outcome"> & Partial<RecordedOperation>;

interface Pace {
  /** Ends the clients early. */
  readonly signal?: AbortSignal;
  /** Each request waits for this first. */
  readonly pause?: () => Promise<unknown>;
}

/** Each client sends this many requests, one after another. */
export async function recordRequests(
  gateways: readonly Pick<S3Gateway, "send">[],
  bucket: string,
  requests: number,
  { signal, pause }: Pace = {},
): Promise<readonly RecordedOperation[]> {
  const history: RecordedOperation[] = [];
  const mayGoOn = (count: number): boolean => count < requests && !signal?.aborted;
  const clients = Array.from({ length: CLIENTS }, async (_, client) => {
    const random = seededRandom(client);
    const pick = <Item>(items: readonly Item[]) => items[Math.floor(random.unit() * items.length)];
    /** The version that this client has read last, by object. */
    const known = new Map<string, Known>();
    for (let count = 0; mayGoOn(count); count++) {
      await pause?.();
      const gateway = pick(gateways);
      const asked = pick(REQUESTS) ?? "get";
      const path = `/${bucket}/history/${Math.floor(random.unit() * OBJECTS)}`;
      const condition = conditionOf(asked, known.get(path));
      if (gateway === undefined || condition === undefined) continue;

      const kind = asked === "get" ? "get" : asked.startsWith("remove") ? "rm" : "put";
      const valueId = kind === "put" ? `${client}.${count}` : null;
      const { headers, precondition } = condition;
      const method = { get: "GET", put: "PUT", rm: "DELETE" }[kind];
      const callNs = Bun.nanoseconds();
      const answer = await gateway.send(method, path, { headers, ...(valueId !== null && { body: valueId }) });
      const told = toldBy(answer, await answer.text(), kind, precondition);
      const returnNs = told.outcome === "unknown" ? null : Bun.nanoseconds();
      history.push({ client, kind, path, version: null, valueId, callNs, returnNs, precondition, ...told });
      // No two puts have the same content, so an ETag stands for one version.
      const etag = answer.headers.get("etag");
      if (told.version && etag !== null) known.set(path, { version: told.version, etag });
    }
  });
  await Promise.all(clients);
  return history;
}

/** Undefined if the request must name a version, and none is known. */
function conditionOf(asked: (typeof REQUESTS)[number], last: Known | undefined): Condition | undefined {
  if (asked === "create") return { headers: { "if-none-match": "*" }, precondition: { absent: true } };
  if (asked !== "replace" && asked !== "remove if") return { headers: {} };
  return last && { headers: { "if-match": last.etag }, precondition: { version: last.version } };
}

/** What the answer claims. After 409 and 503 the request has left no trace; after 500 nobody knows. */
function toldBy({ status, headers }: Response, text: string, kind: "get" | "put" | "rm", condition?: Precondition): Told {
  const version = Number(headers.get("x-qdfs-version")) || null;
  if (kind === "get")
    return status === 200 ? { outcome: "ok", version, valueId: text } : { outcome: status === 404 ? "ok" : "fail" };
  if (status === 500) return { outcome: "unknown" };
  if (status === 409 || status === 503) return { outcome: "fail" };
  if (status === 404 || status === 412)
    return { outcome: "fail", refusal: condition && "absent" in condition ? "exists" : "version-differs" };
  if (status === 204 && version === null) return { outcome: "fail", refusal: "not-found" };
  if (status === 200 || status === 204) return { outcome: "ok", version };
  throw new Error(`${status}: ${text}`);
}
