/**
 * Names as people type them: UTF-8 in NFC, separated by `/`, without empty, `.` or `..` segments, NUL or control characters
 * (Unicode's Cc). `exact:/any//name` stands for a name that cannot be typed like that (register-name.ts). After
 * `exact%:`, it is percent-encoded as in a URL: unlike a backslash, a percent sign passes through a shell unchanged.
 */
import { PATH_BYTES_MAX } from "../limits.ts";
import { QdfsError } from "./errors.ts";
import type { Path } from "./ids.ts";
import { checkedDirectory, checkedName, isMarker, markerOf, unmarked } from "./register-name.ts";
import { hasControls } from "./text.ts";

export const ROOT: Path = "/";
const EXACT = "exact:";
const ENCODED = "exact%:";
const ENCODED_HINT = `if a file has such a name, write it as \`qdfs ls\` shows it, as in ${ENCODED}/two%0Alines`;
const NO_CURRENT_DIRECTORY = "/ is the top directory of the cluster, and there is no current one";

// biome-ignore lint/suspicious/noControlCharactersInRegex: this finds them in order to refuse them
const FORBIDDEN = /[\u0000-\u001f\u007f-\u009f]/;

/** Paths that are certainly normalised: printable ASCII without empty, `.` or `..` segments. A fast check. */
const PLAIN = /^(?:\/(?!\.{1,2}(?:\/|$))[ -.0-~]+)+$/;

function bad(text: string, why: string, details: { readonly hint?: string } = {}): QdfsError {
  const shown = text.length > 80 ? `${text.slice(0, 80)}…` : text;
  return new QdfsError("BAD_PATH", `bad path ${JSON.stringify(shown)}: ${why}`, { path: shown, ...details });
}

/**
 * The normalised form of a file's path: leading `/`, NFC.
 * @throws QdfsError BAD_PATH
 */
export function parseFilePath(text: string): Path {
  if (text.length <= PATH_BYTES_MAX && PLAIN.test(text)) return text;
  if (isExact(text)) return checkedName(exactName(text));
  const path = parseDirectoryPath(text);
  if (path === ROOT) throw bad(text, "it does not name a file");
  return path;
}

/** Whether the text begins with `exact:` or `exact%:`. Then it is a name, never a pattern. */
export function isExact(text: string): boolean {
  return text.startsWith(EXACT) || text.startsWith(ENCODED);
}

function exactName(text: string): string {
  const name = text.slice(text.indexOf(":") + 1);
  if (!name.startsWith("/")) throw bad(text, "an exact name begins with /");
  if (text.startsWith(EXACT)) return name;
  try {
    return decodeURIComponent(name);
  } catch {
    throw bad(text, "each % must begin a character in UTF-8, as in %0A; write % itself as %25");
  }
}

/** Like parseFilePath, but `/` and the empty path mean the root, and one trailing `/` is dropped. */
export function parseDirectoryPath(text: string): Path {
  if (isExact(text)) return checkedDirectory(exactName(text));
  if (FORBIDDEN.test(text)) throw bad(text, "it contains a NUL or control character", { hint: ENCODED_HINT });
  if (text.includes("\ufffd") || !text.isWellFormed()) throw bad(text, "it is not valid UTF-8");
  const segments = text.normalize("NFC").split("/");
  if (segments[0] === "") segments.shift();
  if (segments.at(-1) === "") segments.pop();
  for (const segment of segments) {
    if (segment === "") throw bad(text, "it has an empty segment");
    if (segment === "." || segment === "..") throw bad(text, `"${segment}" is not a valid name`, { hint: NO_CURRENT_DIRECTORY });
  }
  const path = `/${segments.join("/")}`;
  const sizeBytes = Buffer.byteLength(path);
  if (sizeBytes > PATH_BYTES_MAX) throw bad(text, `it has ${sizeBytes} bytes, at most ${PATH_BYTES_MAX} are allowed`);
  return path;
}

/** As parseFilePath, but a "/" at the end means the directory's marker. @throws QdfsError BAD_PATH */
export function parseName(text: string): Path {
  if (isExact(text)) return parseFilePath(text);
  const directory = isMarker(text) ? parseDirectoryPath(text) : ROOT;
  return directory === ROOT ? parseFilePath(text) : markerOf(directory);
}

/** A stored name as people can type it. Control characters are encoded, because a terminal would obey them. */
export function typedName(name: Path): string {
  if (!hasControls(name)) return isPlain(name) ? name : `${EXACT}${name}`;
  return ENCODED + name.replace(/[^ -$&-~]/gu, (one) => (one === "%" || hasControls(one) ? encodeURIComponent(one) : one));
}

/** False for a name that only `exact:` can express. */
export function isPlain(name: Path): boolean {
  if (PLAIN.test(name)) return true;
  const path = unmarked(name);
  if (path === ROOT) return true;
  if (FORBIDDEN.test(path) || path.includes("\ufffd") || path.normalize("NFC") !== path) return false;
  return path
    .slice(1)
    .split("/")
    .every((segment) => segment !== "" && segment !== "." && segment !== "..");
}

/** `path@3` → path and 3; anything else → the path and 0 (the current version). */
export function parseVersionedPath(text: string): { path: Path; version: number } {
  const match = /^(.*[^/])@([1-9]\d{0,14})$/s.exec(text);
  return { path: parseFilePath(match?.[1] ?? text), version: Number(match?.[2] ?? 0) };
}

/** The name of `child` in the directory `parent`. Both are exact. @throws QdfsError BAD_PATH */
export function joinPath(parent: Path, child: string): Path {
  return checkedName(markerOf(parent) + child);
}

/** The last part of a name. It is "/" for a directory whose own name is empty. */
export function baseName(path: Path): string {
  return path.slice(path.lastIndexOf("/", path.length - 2) + 1);
}
