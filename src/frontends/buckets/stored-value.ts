/**
 * A small value in a register of its own, such as a bucket's settings or the list of S3 keys. Every change is a conditional
 * update (compare-and-swap): read the value, compute the next one, write it if the register is unchanged, and otherwise retry.
 */
import * as v from "valibot";
import type { Client } from "../../client/client.ts";
import type { DoubtOptions, VersionId } from "../../client/objects.ts";
import type { FileVersion } from "../../client/types.ts";
import { again, type RetryPolicy, retry } from "../../core/base/concurrency/retry.ts";
import { codeOf, lostRace, QdfsError } from "../../core/base/errors.ts";
import { ifUnchanged } from "./unchanged.ts";

/** Each lost race means that another writer has succeeded, so this many writers can update one register at the same time. */
const UPDATE_TRIES_MAX = 100;

export interface Encoding<Value> {
  decode(bytes: Uint8Array): Value;
  /** Runs just before each write, so it may also check that the cluster can store the value. */
  encode(value: Value): Uint8Array | Promise<Uint8Array>;
}

export interface VersionedValue<Value> {
  readonly value: Value;
  readonly version: FileVersion;
}

export interface WriteOptions {
  /** The author of the new version. */
  readonly by?: string | undefined;
  /** The timeout of each request. */
  readonly timeoutMs?: number;
}

export type UpdateOptions = WriteOptions & Partial<Pick<RetryPolicy, "limit" | "between" | "exhausted">>;

/**
 * JSON that must match `schema`, or decoding throws CORRUPT with "`what` cannot be read". Build the schema from `v.looseObject`,
 * so that an update keeps the fields that a newer release has stored.
 */
export function json<Value>(schema: v.GenericSchema<unknown, Value>, what: string): Encoding<Value> {
  const text = v.pipe(v.string(), v.parseJson(), schema);
  return {
    encode: (value) => new TextEncoder().encode(JSON.stringify(value)),
    decode(bytes) {
      const parsed = v.safeParse(text, new TextDecoder().decode(bytes));
      if (!parsed.success) throw new QdfsError("CORRUPT", `${what} cannot be read`);
      return parsed.output;
    },
  };
}

export class StoredValue<Value> {
  readonly #client: Client;
  readonly #register: string;
  readonly #encoding: Encoding<Value>;

  constructor(client: Client, register: string, encoding: Encoding<Value>) {
    this.#client = client;
    this.#register = register;
    this.#encoding = encoding;
  }

  /** Returns undefined if nothing is stored. */
  async read(timeoutMs?: number, doubt: DoubtOptions = {}): Promise<VersionedValue<Value> | undefined> {
    try {
      const options = timeoutMs === undefined ? doubt : { ...doubt, timeoutMs };
      const { bytes, version } = await this.#client.read(this.#register, options);
      return { value: this.#encoding.decode(bytes), version };
    } catch (error) {
      if (codeOf(error) === "NOT_FOUND") return undefined;
      throw error;
    }
  }

  /** Stores `value` in place of `before`, without a retry. If the register has changed since, the error satisfies `lostRace`. */
  async replace(
    before: VersionedValue<Value> | undefined,
    value: Value,
    { by, timeoutMs }: WriteOptions = {},
  ): Promise<VersionId> {
    const bytes = await this.#encoding.encode(value);
    return await this.#client.put(this.#register, bytes, {
      ...ifUnchanged(before?.version),
      ...(by !== undefined && { by }),
      ...(timeoutMs !== undefined && { timeoutMs }),
    });
  }

  /**
   * Stores and returns what `change` makes of the current value. `change` runs again after each lost race, and must not modify
   * its argument. If it returns that very argument, or undefined, nothing is written.
   * @throws what `change` throws; QdfsError as a put, and at the limit the error of the last lost race
   */
  update<After extends Value | undefined = Value>(
    change: (before: Value | undefined) => After | Promise<After>,
    options: UpdateOptions = {},
  ): Promise<After> {
    return retry<After>({ limit: UPDATE_TRIES_MAX, ...options }, async () => {
      // A value in doubt may still be undone, so it must not make a change look as if it were stored already (P73).
      const before = await this.read(options.timeoutMs, { acceptsDoubt: false });
      const after: After = await change(before?.value);
      try {
        if (after !== undefined && after !== before?.value) await this.replace(before, after, options);
        return after;
      } catch (error) {
        // Only the write can lose a race. A refusal by `change` is final, even if it has the same code.
        if (!lostRace(error)) throw error;
        return again(error);
      }
    });
  }
}
