/** Proxies that each add one well-known defect to a correct S3 service. */
import type { S3Request, S3Response } from "../../../src/verify/s3/service.ts";

export type Send = (request: S3Request) => Promise<S3Response>;

export function respond(status: number, body: string | Uint8Array = "", headers: Record<string, string> = {}): S3Response {
  return { status, headers, body: Buffer.from(body) };
}

export function refuse(status: number, code: string): S3Response {
  return respond(status, `<Error><Code>${code}</Code></Error>`);
}

export function isConditional({ headers = {} }: S3Request): boolean {
  return "if-match" in headers || "if-none-match" in headers;
}

/** The refusal of a conditional request, given the object's ETag. */
export function refusalFor({ headers = {} }: S3Request, etag: string | undefined): S3Response | undefined {
  if ("if-match" in headers && etag === undefined) return refuse(404, "NoSuchKey");
  const holds = "if-none-match" in headers ? etag === undefined : (headers["if-match"] ?? etag) === etag;
  return holds ? undefined : refuse(412, "PreconditionFailed");
}

/** Caches the objects that it reads, and never invalidates them. */
export function staleReads(send: Send): Send {
  const cache = new Map<string, S3Response>();
  return async (request) => {
    if (request.method !== "GET" || request.key === "") return await send(request);
    const response = cache.get(request.key) ?? (await send(request));
    if (response.status === 200) cache.set(request.key, response);
    return response;
  };
}

export function dropsConditions(send: Send): Send {
  return (request) => send({ ...request, headers: {} });
}

/** Evaluates a condition with a read, and then writes unconditionally. */
export function checksThenWrites(send: Send): Send {
  return async (request) => {
    if (!isConditional(request)) return await send(request);
    const { headers } = await send({ method: "GET", key: request.key });
    return refusalFor(request, headers.etag) ?? (await send({ ...request, headers: {} }));
  };
}

/** A defect that affects a request only if `strikes` returns true. */
type RareDefect = (send: Send, strikes: () => boolean) => Send;

function repeatsLastResponse(affects: (request: S3Request) => boolean): RareDefect {
  return (send, strikes) => {
    const last = new Map<string | undefined, S3Response>();
    return async (request) => {
      const name = request.key || request.query?.prefix;
      if (!affects(request) || !/round-|probe-/.test(name ?? "")) return await send(request);
      const response = (strikes() && last.get(name)) || (await send(request));
      last.set(name, response);
      return response;
    };
  };
}

const losesWrites: RareDefect = (send, strikes) => async (request) => {
  const isLost = request.method === "PUT" && request.query?.uploadId === undefined && !isConditional(request) && strikes();
  return isLost ? respond(200, "", { etag: `"${Bun.MD5.hash(request.body ?? "", "hex")}"` }) : await send(request);
};

export const racesSometimes: RareDefect = (send, strikes) => (request) => (strikes() ? checksThenWrites(send) : send)(request);

/** Each defect, with a feature that must show it, and that feature's verdict. */
export const RARE_DEFECTS: [string, RareDefect, string, string][] = [
  ["stale reads", repeatsLastResponse(({ method, key }) => method === "GET" && key !== ""), "put-get", "violated"],
  ["stale HEADs", repeatsLastResponse(({ method }) => method === "HEAD"), "head", "violated"],
  ["stale listings", repeatsLastResponse(({ query = {} }) => "list-type" in query), "list", "violated"],
  ["lost writes", losesWrites, "put-get", "violated"],
  ["racy conditions", racesSometimes, "put-if-match", "racy"],
];
