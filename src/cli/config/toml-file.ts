/**
 * Reads a TOML file, and finds the line numbers of its keys and errors. Bun's parser reports no positions, so they are found by
 * a binary search: a statement begins right after the longest valid prefix that does not contain it.
 */
import { messageOf, QdfsError } from "../../core/base/errors.ts";
import { DEPTH_MAX, TOO_DEEP } from "../../core/base/json-mistake.ts";
import { readSmallFile } from "../../host/local/small-file.ts";

/** A key whose value is neither in quotes or brackets, nor a whole number or a boolean. */
const UNQUOTED = /^\s*[\w-]+\s*=\s*(?!(?:\d+|true|false)\s*(?:#|$))[^\s"'[{]/;
/** The header of a table whose name has characters that need quotes. */
const UNQUOTED_NAME = /^\s*\[[\w.-]+[@+=/:][^\]"']*\]\s*$/;
const HINTS = [
  [UNQUOTED, 'text needs straight quotes, as in host = "10.0.0.1"'],
  [UNQUOTED_NAME, 'a name with special characters needs quotes, as in [users."anna@example.com"]'],
] as const;
/** Strings and comments, which may contain any of the other tokens. */
const OPAQUE = /"""(?:\\[\s\S]|[^\\])*?(?:"{3,5}|$)|'''[\s\S]*?(?:'{3,5}|$)|"(?:\\.|[^"\\\n])*"?|'[^'\n]*'?|#[^\n]*/;
const TOKENS = tokensWith(/[[\]{}\n.,=]/);
/** Text that is copied from a web page or a chat often has no-break or invisible spaces, which TOML allows only in strings. */
const SPACES = tokensWith(/[\u00a0\u2000-\u200b\u202f\u3000]/);
/** A bare key is matched together with the sign after it, so it never looks like a number. */
const WORDS = tokensWith(/[\w+.:-]+(?:[ \t]*[=.])?/);
const NUMBER = /^[+-]?(?:\d[\d_]*(?:\.[\d_]+)?(?:e[+-]?[\d_]+)?|0[xob][\da-f_]+|inf|nan)$/i;
/** Each dot of a key and each bracket may begin a table or a list, which costs the parser hundreds of bytes. */
export const PARTS_MAX = 250_000;

export type Table = Readonly<Record<string, unknown>>;

export interface TomlFile {
  readonly root: Table;
  /** `FILE:LINE` of a key, given with the tables above it. */
  locationOf(keys: readonly string[]): string;
  /** The same as `root`, but each number is the text that it is written as. */
  spelled(): unknown;
}

/** @throws QdfsError LOCAL_FILE; BAD_USAGE: it is not TOML */
export function readTomlFile(file: string): TomlFile {
  return parseTomlFile(readSmallFile(file), file);
}

/** `file` is what errors call the text. @throws QdfsError BAD_USAGE */
export function parseTomlFile(written: string, file: string): TomlFile {
  const text = written.replace(SPACES, (token) => (/^["'#]/.test(token) ? token : " "));
  requireBounded(text, file);
  let spelled: Table | undefined;
  const quoteNumbers = (): string => text.replace(WORDS, (word) => (NUMBER.test(word) ? `"${word}"` : word));
  const lines = text.split("\n");
  const locationAfter = (isBefore: (root: Table) => boolean): string => {
    const starts = statementStarts(text);
    let [low, high] = [0, starts.length - 1];
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      const root = parseIfValid(text.slice(0, starts[middle]));
      if (root !== undefined && isBefore(root)) low = middle;
      else high = middle - 1;
    }
    return `${file}:${text.slice(0, starts[low]).split("\n").length}`;
  };
  try {
    return {
      root: parse(text),
      locationOf: (keys) => locationAfter((root) => valueAt(root, keys) === undefined),
      spelled: () => (spelled ??= parseIfValid(quoteNumbers()) ?? {}),
    };
  } catch (error) {
    // Strip the input that the parser quotes in its message, because it may be a secret token.
    const why = messageOf(error)
      .replace(/^TOML Parse error: |: ".*$/gs, "")
      .replace(/\(0x[\da-f]{2}\)/i, "a special character");
    const [, hint] = HINTS.find(([mistake]) => lines.some((line) => mistake.test(line))) ?? [];
    throw new QdfsError("BAD_USAGE", `${locationAfter(() => true)}: this is not valid TOML: ${why}`, hint ? { hint } : {});
  }
}

function tokensWith(others: RegExp): RegExp {
  return new RegExp(`${OPAQUE.source}|${others.source}`, "g");
}

/** Refuses a text that would exhaust the parser's stack or memory. */
function requireBounded(text: string, file: string): void {
  let [brackets, dots, parts] = [0, 0, 0];
  for (const { 0: token, index } of text.matchAll(TOKENS)) {
    if (token === "." || token === "[" || token === "{") parts += 1;
    if (token === ".") dots += 1;
    else if (token === "[" || token === "{") brackets += 1;
    else if (token === "]" || token === "}") brackets -= 1;
    else if ("\n,=".includes(token)) dots = 0;
    if (Math.max(brackets, dots) <= DEPTH_MAX && parts <= PARTS_MAX) continue;
    const why = parts > PARTS_MAX ? `a file may have only ${PARTS_MAX} tables, lists and parts of dotted keys` : TOO_DEEP;
    throw new QdfsError("BAD_USAGE", `${file}:${text.slice(0, index).split("\n").length}: ${why}`);
  }
}

/** The offsets of the lines that do not continue a value. Up to the first mistake, the text before each of them is valid. */
function statementStarts(text: string): readonly number[] {
  const starts = [0];
  let depth = 0;
  for (const { 0: token, index } of text.matchAll(TOKENS)) {
    if (token === "[" || token === "{") depth += 1;
    else if (token === "]" || token === "}") depth -= 1;
    else if (token === "\n" && depth === 0) starts.push(index + 1);
  }
  return starts;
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
  const child = (parent: unknown, key: string): unknown => {
    if (Array.isArray(parent)) return parent[Number(key)];
    return isTable(parent) && Object.hasOwn(parent, key) ? parent[key] : undefined;
  };
  return keys.reduce(child, root);
}
