/**
 * The calls between the first gateway and one of the further ones, in both directions. They travel as lines on the child's
 * standard input and output, where no other user of the machine can read the keys in them.
 */
import { deserialize, serialize } from "node:v8";
import type { News } from "../../frontends/s3/gateway/siblings.ts";
import type { S3Options } from "../../frontends/s3/serve.ts";

/** The options that all gateways of a port share. They must be plain data. */
export type SharedOptions = Omit<S3Options, "runtime" | "siblings" | "key" | "cache">;

/** What a child needs to begin. */
export interface Start {
  readonly kind: "start";
  readonly options: SharedOptions;
  readonly count: number;
  readonly number: number;
}

export type Message =
  | News
  | Start
  /** The child joins the cache group (P64). The answer is the group's ID. */
  | { readonly kind: "enrol" }
  /** A child drops its own caches, and the first gateway those of all but the sender. The answer DROPPED confirms it. */
  | { readonly kind: "dropCaches" }
  /** The child is listening. */
  | { readonly kind: "ready" }
  /** The answer shows that the child does not hang. */
  | { readonly kind: "ping" }
  /** A child answers with its own metrics, and the first gateway with those of all. */
  | { readonly kind: "metrics" };

export const DROPPED = "dropped";

type Answer = string | undefined;
type Line = { readonly id: number; readonly message: Message } | { readonly id: number; readonly answer: Answer };

/** Sets the lines apart from anything else that a process may print. */
const PREFIX = "qdfs-link ";
/** While this many calls are unanswered, no more are sent, so a process that hangs cannot fill the memory of the other. */
export const UNANSWERED_MAX = 10_000;
/** The other side hangs after this many pings without a sign of life. A pause of the whole machine costs only one of them. */
export const SILENT_PINGS_MAX = 6;

/** News that apply until later ones with the same key replace them. Undefined for a passing event. */
export function lastingKeyOf(message: Message): string | undefined {
  if (message.kind === "listening") return `listening ${message.gateway}`;
  return message.kind === "certificate" || message.kind === "traces" ? message.kind : undefined;
}

export class GatewayLink {
  readonly #write: (line: string) => void;
  readonly #handle: (message: Message) => Answer | Promise<Answer>;
  readonly #unanswered = new Map<number, (answer: Answer) => void>();
  /** What is sent in place of the calls that were held back, once the other side has caught up. */
  readonly #owed = new Map<string, Message>();
  #nextId = 0;
  #silentPings = 0;

  constructor(write: (line: string) => void, handle: (message: Message) => Answer | Promise<Answer>) {
    this.#write = write;
    this.#handle = handle;
  }

  /** Resolves with undefined if no answer comes within `limitMs`. Never rejects. */
  call(message: Message, limitMs: number): Promise<Answer> {
    if (this.#unanswered.size >= UNANSWERED_MAX) {
      const key = lastingKeyOf(message);
      if (key !== undefined) this.#owed.set(key, message);
      else if (message.kind === "settings") this.#owed.set(message.kind, message);
      else if (message.kind === "read" || message.kind === "readsLost") this.#owed.set("readsLost", { kind: "readsLost" });
      return Promise.resolve(undefined);
    }
    return new Promise((resolve) => {
      const timer = setTimeout(() => resolve(undefined), limitMs);
      const id = this.#nextId++;
      this.#unanswered.set(id, (answer) => {
        clearTimeout(timer);
        resolve(answer);
      });
      this.#send({ id, message });
    });
  }

  /** Sends a ping. Returns false if the other side has sent nothing during the last SILENT_PINGS_MAX pings. */
  ping(): boolean {
    if (this.#silentPings >= SILENT_PINGS_MAX) return false;
    this.#silentPings += 1;
    void this.call({ kind: "ping" }, 0);
    return true;
  }

  /** Takes a line from the other side. */
  receive(text: string): void {
    const line = decode(text);
    if (line === undefined) return;
    this.#silentPings = 0;
    const { id } = line;
    if ("message" in line) {
      void Promise.resolve(this.#handle(line.message)).then((answer) => this.#send({ id, answer }));
      return;
    }
    this.#unanswered.get(id)?.(line.answer);
    this.#unanswered.delete(id);
    if (this.#owed.size === 0) return;
    const owed = [...this.#owed.values()];
    this.#owed.clear();
    for (const message of owed) void this.call(message, 0);
  }

  /** Ends the calls in progress, because the other side has exited. */
  close(): void {
    for (const settle of this.#unanswered.values()) settle(undefined);
    this.#unanswered.clear();
  }

  #send(line: Line): void {
    this.#write(`${PREFIX}${serialize(line).toString("base64")}`);
  }
}

/** Undefined for other output, and for a line that the death of its writer has cut off. */
function decode(text: string): Line | undefined {
  try {
    return text.startsWith(PREFIX) ? deserialize(Buffer.from(text.slice(PREFIX.length), "base64")) : undefined;
  } catch {
    return undefined;
  }
}
