/**
 * The server side of one session, over any wire. Requests are handled in the order of arrival. Answers given in one turn of the
 * event loop go out in one batch.
 *
 * Memory use is bounded, whatever the client does. Requests in progress, their expected answers, and answers that the client has
 * not taken are counted. If the budget of all sessions (budget.ts) does not allow more, requests wait and the wire is not
 * read. They go on when the session itself has freed memory.
 */

import { noteAnswer } from "../../../core/access/audit-events.ts";
import { kindOf, refusalOf } from "../../../core/access/table.ts";
import { assert, QdfsError } from "../../../core/base/errors.ts";
import { nodeName } from "../../../core/base/ids.ts";
import { ownLevelOf, requireSameLevel, storeLevelOf } from "../../../core/cluster/levels/store-level.ts";
import { BATCH_BYTES_MAX, MESSAGE_BYTES_MAX } from "../../../core/limits.ts";
import type { Caller, Cancel, Runtime } from "../../../core/ports.ts";
import { batchCodec } from "../../../core/wire/codec.ts";
import { failureAnswer } from "../../../core/wire/failure.ts";
import type { Answer, AnswerBody, Batch, Hello, Request } from "../../../core/wire/generated/messages.ts";
import { answerSizeBytes, reservedBytes } from "./batch-size.ts";
import { RequestIds } from "./request-ids.ts";
import type { ServerWire, SessionService } from "./wire.ts";

/** A client loses its session if the buffer is full and it reads none of the waiting answers for this long. */
const SLOW_READER_MS = 10_000;

const STOPPING = new QdfsError("SHUTTING_DOWN", "the server is stopping");
const HELLO_MISSING = new QdfsError("BAD_REQUEST", "a session must begin with a hello");
const KIND_MISSING = new QdfsError("BAD_REQUEST", "this server does not know this kind of request");

/** A client's batch raises the Lamport counter by at most this much. Otherwise a client could exhaust the counter (P4). */
const CLIENT_LEAP_MAX = 1_024;

/** Returns the caller with the node number from its hello. @throws QdfsError ACCESS_DENIED: it authenticated as somebody else */
function introduced(caller: Caller, { node }: Hello): Caller {
  const { grant } = caller;
  const isProved = caller.node !== 0 || (grant !== undefined && grant.role !== "datanode");
  if (isProved && node !== caller.node) throw new QdfsError("ACCESS_DENIED", `${grant?.name} claims to be ${nodeName(node)}`);
  return { ...caller, node };
}

export class ServedSession {
  readonly #runtime: Runtime;
  readonly #wire: ServerWire;
  readonly #service: SessionService;
  readonly #ids = new RequestIds();
  /** The hello of the client. Undefined until it arrives. */
  #peer: Hello | undefined;
  #caller: Caller;
  #gone = false;
  #draining = false;
  /** Batches that are not decoded yet. Decoded ones can take twenty times the memory. */
  #unread: Buffer[] = [];
  /** The requests of the last batch that was decoded, the index of the next one, and the size of each in the batch. */
  #requests: readonly Request[] = [];
  #next = 0;
  #eachBytes = 0;
  /** Requests wait until there is room for them and their answers. Meanwhile the wire is paused. */
  #paused = false;
  #inFlight = 0;
  /** What this session uses of the budget. */
  #usedBytes = 0;
  #outbox: Answer[] = [];
  /** The part of `#usedBytes` taken by answers in the outbox and, while the wire is full, by the last batch. */
  #unsentBytes = 0;
  #lastBytes = 0;
  /** We must send a batch, even if there is no answer: our hello, or the echo of a ping. */
  #owesBatch: "hello" | "echo" | undefined;
  #flushing = false;
  #full = false;
  /** The last signed commit count that was sent. */
  #signedCommits: string | undefined;
  #cancelSlow: Cancel = () => {};
  #whenIdle: (() => void)[] = [];

  constructor(runtime: Runtime, wire: ServerWire, service: SessionService) {
    this.#runtime = runtime;
    this.#wire = wire;
    this.#caller = wire.caller;
    this.#service = service;
  }

  // ---------------------------------------------------------------------------------------------- in

  /** Never throws for invalid input. It ends the stream instead. */
  received(bytes: Buffer): void {
    if (this.#gone) return;
    this.#unread.push(bytes);
    if (!this.#paused) this.#proceed();
  }

  drained(): void {
    this.#full = false;
    this.#cancelSlow();
    this.#sent(this.#lastBytes);
    this.#flush();
  }

  /** The client is gone, or is being disconnected. Later answers are dropped. */
  gone(): void {
    this.#gone = true;
    this.#cancelSlow();
    this.#unread = [];
    this.#requests = [];
    this.#paused = false;
    this.#outbox = [];
    this.#sent(this.#unsentBytes);
    this.#isIdle();
  }

  end(error?: QdfsError): void {
    if (this.#gone) return;
    this.#wire.end(error);
    this.gone();
  }

  /** Closes the session if the client has not sent its hello. Called when the connect timeout expires. */
  requireHello(): void {
    if (this.#peer === undefined) this.end(HELLO_MISSING);
  }

  /** The client sends nothing more. Ends the session when everything is answered. */
  async finish(): Promise<void> {
    await this.#idle();
    this.end();
  }

  /** Refuses new requests with SHUTTING_DOWN. Resolves when all others are answered and the answers are written to the wire. */
  async drain(): Promise<void> {
    this.#draining = true;
    await this.#idle();
  }

  async #idle(): Promise<void> {
    if (this.#gone) return;
    await new Promise<void>((resolve) => {
      this.#whenIdle.push(resolve);
      this.#checkIdle();
    });
  }

  /** Reads batches and passes their requests to the handler while the budget allows it. */
  #proceed(): void {
    for (;;) {
      const request = this.#requests[this.#next];
      if (request === undefined) {
        const bytes = this.#unread.shift();
        if (bytes === undefined) break;
        this.#read(bytes);
      } else if (this.#service.budget.allows(this.#usedBytes)) {
        this.#next += 1;
        this.#handle(request);
      } else {
        if (!this.#paused) this.#wire.pause();
        this.#paused = true;
        return;
      }
    }
    this.#requests = [];
    if (!this.#paused) return;
    this.#paused = false;
    this.#wire.resume();
  }

  #read(bytes: Buffer): void {
    try {
      const batch = batchCodec.decode(bytes);
      this.#requests = batch.requests ?? [];
      this.#next = 0;
      this.#eachBytes = Math.ceil(bytes.length / this.#requests.length);
      this.#take(batch);
    } catch (error) {
      if (!(error instanceof QdfsError)) throw error;
      this.end(error);
    }
  }

  #take(batch: Batch): void {
    const { handler, counter, disks } = this.#service;
    if (this.#peer === undefined) {
      if (!batch.hello) throw HELLO_MISSING;
      this.#caller = introduced(this.#caller, batch.hello);
      handler.hello(batch.hello);
      requireSameLevel("NODE_UNREACHABLE", { server: ownLevelOf(this.#service), caller: storeLevelOf(batch.hello) });
      const refusal = disks?.met(batch.hello);
      if (refusal !== undefined) throw refusal;
      this.#peer = batch.hello;
      this.#owesBatch = "hello";
      this.#flushSoon();
    }
    counter.observe(this.#isServer() ? batch.counter : Math.min(batch.counter, counter.current() + CLIENT_LEAP_MAX));
    if (batch.refusal && this.#peer.node !== 0)
      disks?.refused(this.#peer.node, new QdfsError("DISK_REFUSED", batch.refusal, { proof: batch.refusalProof }));
    if (batch.commits) disks?.heard(this.#peer, batch.commits, batch.signedCommits);
    const chosen = this.#isServer() ? (batch.chosen ?? []) : [];
    for (const hint of chosen) if (hint.ballot.node === this.#caller.node) handler.chosen(hint); // as with requests (I3)
    if (this.#requests.length === 0 && chosen.length === 0) this.#echo();
  }

  #echo(): void {
    this.#owesBatch ??= "echo";
    this.#flushSoon();
  }

  #use(bytes: number): void {
    const beforeBytes = this.#usedBytes;
    this.#usedBytes += bytes;
    this.#service.budget.changed(beforeBytes, this.#usedBytes);
  }

  #handle(request: Request): void {
    if (!this.#ids.isNew(request.id)) return; // a duplicate might be carried out after the first one was reported as failed
    const reserved = this.#eachBytes + reservedBytes(request);
    this.#inFlight += 1;
    this.#use(reserved);
    let answered = false;
    const answer = (body: AnswerBody): void => {
      assert(!answered, "a request is answered only once");
      answered = true;
      this.#inFlight -= 1;
      this.#use(-reserved);
      noteAnswer(this.#caller, request, body);
      if (!this.#gone) this.#answer(request.id, body);
    };
    const refusal = this.#draining ? STOPPING : this.#refusal(request);
    if (refusal === undefined) this.#service.handler.request(request, answer, this.#caller);
    else answer(failureAnswer(refusal));
  }

  /** In an open cluster, any caller may be a server. */
  #isServer(): boolean {
    const role = this.#caller.grant?.role;
    return role === undefined || role === "datanode" || role === "supernode";
  }

  #refusal(request: Request): QdfsError | undefined {
    const kind = kindOf(request);
    return kind === undefined ? KIND_MISSING : refusalOf(kind, request, this.#caller, this.#runtime.clock);
  }

  // --------------------------------------------------------------------------------------------- out

  #answer(id: number, body: AnswerBody): void {
    const sizeBytes = answerSizeBytes(body);
    if (sizeBytes > MESSAGE_BYTES_MAX - BATCH_BYTES_MAX) {
      this.#runtime.log.warn("an answer was too large to send", { sizeBytes });
      this.#answer(id, failureAnswer(new QdfsError("BUG", `the answer is too large: ${sizeBytes} bytes`)));
      return;
    }
    this.#outbox.push({ ...body, id });
    this.#unsentBytes += sizeBytes;
    this.#use(sizeBytes);
    this.#flushSoon();
  }

  #flushSoon(): void {
    if (this.#flushing || this.#full) return;
    this.#flushing = true;
    this.#runtime.timers.soon(() => {
      this.#flushing = false;
      this.#flush();
    });
  }

  #flush(): void {
    let next = 0;
    while (!this.#gone && !this.#full && (next < this.#outbox.length || this.#owesBatch !== undefined)) {
      const answers: Answer[] = [];
      let bytes = 0;
      for (; next < this.#outbox.length && bytes < BATCH_BYTES_MAX; next += 1) {
        const answer = this.#outbox[next];
        if (answer === undefined) break;
        bytes += answerSizeBytes(answer);
        answers.push(answer);
      }
      this.#write(answers, bytes);
    }
    this.#outbox = next === this.#outbox.length ? [] : this.#outbox.slice(next);
    if (this.#paused) this.#proceed();
    this.#checkIdle();
  }

  /** The wire has taken answers of this size, or they are dropped. */
  #sent(sizeBytes: number): void {
    this.#lastBytes = 0;
    this.#unsentBytes -= sizeBytes;
    this.#use(-sizeBytes);
  }

  #write(answers: readonly Answer[], sizeBytes: number): void {
    const { budget, counter, disks, hello } = this.#service;
    const signed = this.#peer?.node ? disks?.signedCommits() : undefined; // of no use to clients
    const signedCommits = signed === this.#signedCommits ? undefined : signed;
    this.#signedCommits = signed;
    const batch = { counter: counter.current(), answers, commits: disks?.commits() ?? 0, signedCommits };
    const greeting = this.#owesBatch === "hello" && { ...hello(), storeLevel: ownLevelOf(this.#service) };
    const bytes = batchCodec.encode(greeting ? { ...batch, hello: greeting } : batch, sizeBytes);
    this.#owesBatch = undefined;
    budget.sent(bytes.length);
    if (this.#wire.write(bytes)) {
      this.#sent(sizeBytes);
      return;
    }
    this.#full = true;
    this.#lastBytes = sizeBytes;
    this.#cancelSlow = this.#runtime.timers.after(SLOW_READER_MS, () =>
      this.end(new QdfsError("OVERLOADED", `the client has read no answers for ${SLOW_READER_MS} ms`)),
    );
  }

  #checkIdle(): void {
    if (this.#inFlight === 0 && this.#outbox.length === 0 && !this.#paused) this.#isIdle();
  }

  #isIdle(): void {
    for (const resolve of this.#whenIdle.splice(0)) resolve();
  }
}
