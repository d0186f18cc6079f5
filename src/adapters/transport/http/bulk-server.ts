/**
 * Chunks over HTTP: PUT, GET with Range and HEAD of /chunks/<id>, the digest of a chunk, and reports of bad copies.
 */

import { checkChunk, checkShard, checkStore } from "../../../core/access/table.ts";
import { type ByteRange, parseRange } from "../../../core/base/byte-range.ts";
import { sha256 } from "../../../core/base/checksum.ts";
import { Semaphore } from "../../../core/base/concurrency/semaphore.ts";
import { codeOf, messageOf, QdfsError } from "../../../core/base/errors.ts";
import type { ChunkId, Path } from "../../../core/base/ids.ts";
import { checkedName } from "../../../core/base/register-name.ts";
import { requireSameLevel, STORE_LEVEL } from "../../../core/cluster/levels/store-level.ts";
import type { BulkHandler, Caller, ChunkBody, OpenedChunk, SealedBlob } from "../../../core/ports.ts";
import { isShardName } from "../../../core/wire/stripe.ts";
import { traffic } from "../../telemetry/traffic.ts";
import { receivedPieces } from "./bodies.ts";
import {
  ACCEPT_CACHED_HEADER,
  ACCEPT_FILE_HEADER,
  ACCEPT_STRIPE_HEADER,
  CHECKSUM_HEADER,
  FILE_STATUS,
  LOCAL_BYTES_MIN,
  OWNER_HEADER,
  parseChunkPath,
  parseStaged,
  STAGED_HEADER,
  STRIPE_STATUS,
  stripeCodec,
  TICKET_HEADER,
} from "./bulk-wire.ts";
import type { UnsentAnswers } from "./unsent-answers.ts";

const CHECKSUM = /^xxh3:[0-9a-f]{16}$/;

/** Answers requests about chunks. Undefined: this is another request. @throws QdfsError */
export async function answerBulk(
  pathname: string,
  request: Request,
  handler: BulkHandler,
  caller: Caller,
  unsent: UnsentAnswers,
): Promise<Response | undefined> {
  const named = parseChunkPath(pathname);
  if (named === undefined) return undefined;
  const { chunk, about, level } = named;
  requireSameLevel("NODE_UNREACHABLE", { server: STORE_LEVEL, caller: level });
  const reading = request.method === "GET" || request.method === "HEAD";
  if (about === "" && reading) return await get(chunk, request, handler, caller, unsent);
  if (about === "" && request.method === "PUT") return await unsent.during(() => put(chunk, request, handler, caller));
  if (about === "/report" && request.method === "POST") return await unsent.during(() => report(chunk, handler, caller));
  if (about === "/sha256" && reading) return await unsent.during(() => digest(chunk, handler, caller));
  throw new QdfsError("BAD_REQUEST", `${request.method} is not supported for /chunks/${chunk}${about}`);
}

/** Digest and report requests let any caller make the server read a whole chunk into memory, so they run one at a time. */
const wholeReads = new Semaphore(1);

async function digest(chunk: ChunkId, handler: BulkHandler, caller: Caller): Promise<Response> {
  await wholeReads.wait();
  try {
    const { blob } = await open(chunk, handler, caller);
    return new Response(sha256(await (await readable(blob)).bytes()));
  } catch (error) {
    throw codeOf(error) ? error : new QdfsError("NOT_FOUND", `chunk ${chunk} cannot be read: ${messageOf(error)}`);
  } finally {
    wholeReads.give();
  }
}

async function report(chunk: ChunkId, handler: BulkHandler, caller: Caller): Promise<Response> {
  await wholeReads.wait();
  try {
    await open(chunk, handler, caller);
    await handler.reportChunk(chunk);
    return Response.json({});
  } finally {
    wholeReads.give();
  }
}

async function put(chunk: ChunkId, request: Request, handler: BulkHandler, caller: Caller): Promise<Response> {
  const checksum = request.headers.get(CHECKSUM_HEADER) ?? "";
  if (!CHECKSUM.test(checksum)) throw new QdfsError("BAD_REQUEST", `the header ${CHECKSUM_HEADER} is missing or malformed`);
  const ticket = request.headers.get(TICKET_HEADER) ?? undefined;
  const owner = isShardName(chunk) && ticket === undefined ? "" : ownerIn(request.headers.get(OWNER_HEADER) ?? "");
  checkStore(chunk, owner, ticket, caller);
  const receipt = await handler.putChunk(chunk, owner, bodyOf(request, caller), checksum, caller);
  traffic.receivedBytes += receipt.sizeBytes;
  if (owner !== "") handler.noteClientBytes?.(receipt.sizeBytes); // DataNodes send only shards, which have no owner
  return Response.json(receipt);
}

/** @throws QdfsError BAD_REQUEST */
function bodyOf(request: Request, caller: Caller): ChunkBody {
  const staged = request.headers.get(STAGED_HEADER);
  const pieces = receivedPieces(request, caller);
  if (staged === null) return pieces;
  if (request.headers.get("content-length") !== "0")
    throw new QdfsError("BAD_REQUEST", `a request with the header ${STAGED_HEADER} must have an empty body`);
  return Object.assign(pieces, { staged: parseStaged(staged) });
}

/** @throws QdfsError BAD_REQUEST, BAD_PATH */
function ownerIn(header: string): Path {
  let text: string;
  try {
    text = decodeURIComponent(header);
  } catch {
    throw new QdfsError("BAD_REQUEST", `the header ${OWNER_HEADER} is malformed`);
  }
  return checkedName(text);
}

/** @throws QdfsError NOT_FOUND, CORRUPT, ACCESS_DENIED */
async function open(chunk: ChunkId, handler: BulkHandler, caller: Caller): Promise<OpenedChunk> {
  const opened = await handler.openChunk(chunk);
  if (opened === undefined) throw new QdfsError("NOT_FOUND", `no chunk ${chunk} here`);
  if (isShardName(chunk)) checkShard("read", caller);
  else checkChunk("read", opened.owners, caller, opened.findOwner);
  return opened;
}

/** Decrypts a chunk if it is encrypted. An unencrypted one is sent straight from its file. @throws QdfsError CORRUPT */
async function readable(blob: Blob | SealedBlob, range?: ByteRange): Promise<Blob> {
  if (!(blob instanceof Blob)) return await blob.open(range);
  return range === undefined ? blob : blob.slice(range.start, range.end + 1);
}

/** The path of any shard is worth knowing, because it shows the client where the others are (page-cache-route.ts). */
function isWorthOpening(name: string, sizeBytes: number): boolean {
  return sizeBytes >= LOCAL_BYTES_MIN || isShardName(name);
}

async function get(
  chunk: ChunkId,
  request: Request,
  handler: BulkHandler,
  caller: Caller,
  unsent: UnsentAnswers,
): Promise<Response> {
  const { blob: stored, checksum, sizeBytes, stripe, prefetch } = await open(chunk, handler, caller);
  const acceptsStripe = request.headers.has(ACCEPT_STRIPE_HEADER);
  if (acceptsStripe) handler.noteClientBytes?.(sizeBytes); // DataNodes do not send this header
  if (stripe !== undefined && acceptsStripe)
    return new Response(new Uint8Array(stripeCodec.encode(stripe)), { status: STRIPE_STATUS });
  const headers = { [CHECKSUM_HEADER]: checksum, "accept-ranges": "bytes", "content-type": "application/octet-stream" };
  const range = parseRange(request.headers.get("range"), sizeBytes);
  if (range === "unsatisfiable") {
    const bounds = { "content-range": `bytes */${sizeBytes}` };
    return Response.json({ code: "BAD_REQUEST", message: `the chunk has ${sizeBytes} bytes` }, { status: 416, headers: bounds });
  }
  const sentBytes = range === undefined ? sizeBytes : range.end + 1 - range.start;
  if (range !== undefined && !acceptsStripe) handler.noteClientBytes?.(sentBytes); // DataNodes read no ranges
  // A gateway can authenticate an encrypted file only as a whole.
  const isInFile = stored instanceof Blob || (stripe === undefined && range === undefined);
  const offersFile = request.headers.has(ACCEPT_FILE_HEADER) && isInFile && sentBytes >= LOCAL_BYTES_MIN;
  if (!offersFile && !(stored instanceof Blob)) await unsent.room(stripe === undefined ? sentBytes : sizeBytes, request.signal);
  const blob = offersFile ? undefined : await readable(stored, range);
  if (request.method !== "HEAD") traffic.sentBytes += sentBytes;
  if (offersFile)
    return new Response(range === undefined ? String(sizeBytes) : `${sentBytes} ${range.start}`, { status: FILE_STATUS });
  const start = range?.start ?? 0;
  const path = stored instanceof Blob && request.method !== "HEAD" ? await prefetch?.(start, sentBytes) : undefined;
  if (request.headers.has(ACCEPT_CACHED_HEADER) && path !== undefined && isWorthOpening(chunk, sentBytes))
    return new Response(`${sentBytes} ${start} ${path}`, { status: FILE_STATUS });
  if (range === undefined) return new Response(blob, { headers });
  const partial = { ...headers, "content-range": `bytes ${range.start}-${range.end}/${sizeBytes}` };
  return new Response(blob, { status: 206, headers: partial });
}
