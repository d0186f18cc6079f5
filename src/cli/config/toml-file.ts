/**
 * Reads a TOML file, and finds the line numbers of its keys and errors. Bun's parser reports no positions, so they are found by
 * parsing prefixes: a statement begins right after the longest valid prefix that does not contain it.
 */
import { messageOf, QdfsError } from "../../base/errors.ts";
import { readSmallFile } from "../../local/small-file.ts";

/** A key whose value is neither in quotes or brackets, nor a whole number or a boolean. */
const UNQUOTED = /^\s*[\w-]+\s*=\s*(?!(?:\d+|true|false)\s*(?:#|$))[^\s"'[{]/;

export type Table = Readonly<Record<string, unknown>>;

export interface TomlFile {
  readonly root: Table;
  /** `FILE:LINE` of a key, given with the tables above it. */
  locationOf(keys: readonly string[]): string;
}

/** @throws QdfsError LOCAL_FILE; BAD_USAGE: it is not TOML */
export function readTomlFile(file: string): TomlFile {
  const text = readSmallFile(file);
  const lines = text.split("\n");
  const locationAfter = (isBefore: (root: Table) => boolean): string => {
    const last = lines.findLastIndex((_, index) => {
      const root = parseIfValid(`${lines.slice(0, index + 1).join("\n")}\n`);
      return root !== undefined && isBefore(root);
    });
    return `${file}:${last + 2}`;
  };
  try {
    return { root: parse(text), locationOf: (keys) => locationAfter((root) => valueAt(root, keys) === undefined) };
  } catch (error) {
    // Strip the input that the parser quotes in its message, because it may be a secret token.
    const why = messageOf(error).replace(/^TOML Parse error: |: ".*$/gs, "");
    const hint = lines.some((line) => UNQUOTED.test(line)) ? 'text needs straight quotes, as in host = "10.0.0.1"' : undefined;
    throw new QdfsError("BAD_USAGE", `${locationAfter(() => true)}: this is not valid TOML: ${why}`, hint ? { hint } : {});
  }
}

export function isTable(value: unknown): value is Table {
  return typeof value === "object" && value !== null && [Object.prototype, null].includes(Object.getPrototypeOf(value));
}

function parse(text: string): Table {
  return { ...Bun.TOML.parse(text) };
}

function parseIfValid(text: string): Table | undefined {
  try {
    return parse(text);
  } catch {
    return undefined;
  }
}

function valueAt(root: Table, keys: readonly string[]): unknown {
  return keys.reduce<unknown>((table, key) => (isTable(table) && Object.hasOwn(table, key) ? table[key] : undefined), root);
}
