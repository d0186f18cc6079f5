/** A provisioning file as the parser in `cli/provisioning` returns it, and the places in it that errors name. */
import { ExpectedError, QdfsError } from "../../core/base/errors.ts";
import { isUnavailable } from "../../core/bucket-settings/bucket-error.ts";
import type { Entry } from "./entries.ts";
import { formatKey } from "./outline.ts";

export const TEXT_VARIABLE = "QDFS_PROVISION_TEXT";

export interface Source {
  readonly root: Readonly<Record<string, unknown>>;
  /** The name of the file or of the variable. */
  readonly name: string;
  /** The absolute path. Undefined: the text comes from a variable or a pipe. */
  readonly path?: string;
  /** Relative paths in the file begin here. */
  readonly directory: string;
  /** `FILE:LINE` of a key, given with the tables above it. */
  locationOf(keys: readonly string[]): string;
  /** The same as `root`, but each number is the text that it is written as. */
  spelled(): unknown;
  /** How the file writes the DNs of its tables, by `KIND NAME` of their entries. */
  readonly writtenNames?: ReadonlyMap<string, string>;
}

export interface Declaration {
  readonly source: Source;
  readonly entries: readonly Entry[];
  /** The entries as the file has them, even if a run holds some values back. They identify the file's version. */
  readonly written: readonly Entry[];
  /** Whether this is the store's main file, which withdraws all rights and rules that it has stopped declaring. */
  readonly prunes: boolean;
  /** Whether the file ends the access that its previous version gave, and that it no longer states. */
  readonly withdrawsAccess: boolean;
  /** The buckets that the server's --bucket flags declare public. */
  readonly publicByFlag: ReadonlySet<string>;
  /** Whether grants may name buckets that do not exist, because the server's mirror creates them later. */
  readonly awaitsBuckets: boolean;
  /** The buckets that the server's flags create. */
  readonly bucketsOfFlags: readonly string[];
}

/** A place in a provisioning file: a table or a key, which need not exist. */
export class Place {
  readonly source: Source;
  readonly keys: readonly string[];

  constructor(source: Source, keys: readonly string[] = []) {
    this.source = source;
    this.keys = keys;
  }

  at(...keys: readonly string[]): Place {
    return new Place(this.source, [...this.keys, ...keys]);
  }

  /** The keys as the file has them. */
  get written(): readonly string[] {
    const name = this.source.writtenNames?.get(this.keys.slice(0, 2).join(" "));
    return name === undefined ? this.keys : this.keys.with(1, name);
  }

  withoutLine(): Place {
    return new Place({ ...this.source, locationOf: () => this.source.name }, this.keys);
  }

  /** An error that begins with the line of this place, or of the nearest table above it that exists. */
  mistake(why: string, code: QdfsError["code"] = "BAD_USAGE"): QdfsError {
    let value: unknown = this.source.root;
    const existing = this.written.filter((key) => {
      value = typeof value === "object" && value !== null && Object.hasOwn(value, key) ? Reflect.get(value, key) : undefined;
      return value !== undefined;
    });
    const origin = this.source.locationOf(existing);
    return new QdfsError(code, `${origin}: ${this.written.slice(0, 3).map(formatKey).join(".")}: ${why}`, { origin });
  }

  /** Runs `work`, and reports a refusal as a mistake at this place. */
  check<Result>(work: () => Result): Result {
    try {
      return work();
    } catch (error) {
      throw this.located(error);
    }
  }

  /** Returns bugs, temporary failures and errors that have a place as they are. */
  located(error: unknown): unknown {
    if (!(error instanceof ExpectedError) || isUnavailable(error)) return error;
    if (!(error instanceof QdfsError)) return this.mistake(error.message);
    if (error.details.origin !== undefined || error.retry !== "never") return error;
    return this.mistake(error.message, error.code === "NOT_FOUND" ? "BAD_USAGE" : error.code);
  }
}
