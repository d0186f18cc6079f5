/** Reads a provisioning file as TOML or JSON, and names the lines of its mistakes. */

import { dirname, resolve } from "node:path";
import { QdfsError } from "../../core/base/errors.ts";
import { DEPTH_MAX, jsonMistakeIn, offsetInJson, placeIn, TOO_DEEP } from "../../core/base/json-mistake.ts";
import { decodeText } from "../../core/base/saved-file.ts";
import { type Environment, readSmallFile, STDIN } from "../../host/local/small-file.ts";
import { type Source, TEXT_VARIABLE } from "../../host/provisioning/parsed-file.ts";
import { parseTomlFile, type TomlFile } from "../config/toml-file.ts";

export const SOURCE_BYTES_MAX: number = 4 * 1024 * 1024;

/** Reads `file`, or else the text in the variable. @throws QdfsError BAD_USAGE, LOCAL_FILE */
export function readSource(file: string | undefined, env: Environment): Source {
  if (file === undefined) return parseSource(decodeText(Buffer.from(env.QDFS_PROVISION_TEXT ?? "")), TEXT_VARIABLE, ".");
  if (file === "-") return parseSource(readSmallFile(STDIN, SOURCE_BYTES_MAX), "standard input", ".");
  // The message must not quote the value, which may hold secrets.
  if (/^\s*[[{#].*[=:]/s.test(file) || file.includes("\n"))
    throw new QdfsError("BAD_USAGE", `this is not the name of a provisioning file. Its text belongs in ${TEXT_VARIABLE}`);
  const source = parseSource(readSmallFile(file, SOURCE_BYTES_MAX), file, dirname(file));
  return /^\/(dev\/(stdin|fd\/)|proc\/)/.test(file) ? source : { ...source, path: resolve(file) };
}

/** @throws QdfsError BAD_USAGE */
export function parseSource(text: string, name: string, directory: string): Source {
  // A failed export or template leaves an empty file. After it, a start would take every declaration for a new one.
  if (text.trim() === "") throw new QdfsError("BAD_USAGE", `${name} is empty. To declare nothing, write a comment or {}`);
  const isJson = /^\s*(\{|\/[/*])/.test(text);
  const file = isJson ? parseJsonFile(text, name) : parseTomlFile(text, name);
  if (isTooDeep(file.root)) throw new QdfsError("BAD_USAGE", `${name}: ${TOO_DEEP}`);
  return { ...file, name, directory };
}

function parseJsonFile(text: string, name: string): TomlFile {
  const locationAt = (offset = 0): string => `${name}:${text.slice(0, offset).split("\n").length}`;
  const mistake = jsonMistakeIn(text);
  if (mistake !== undefined) {
    const { kind, offset, why } = mistake;
    const where = kind === "syntax" ? `this is not valid JSON at ${placeIn(text, offset).split(", ")[1]}: ` : "";
    throw new QdfsError("BAD_USAGE", `${locationAt(offset)}: ${where}${why}`);
  }
  let spelled: unknown;
  return {
    root: JSON.parse(text),
    locationOf: (keys) => locationAt(offsetInJson(text, keys)),
    spelled: () => (spelled ??= spelledJson(text)),
  };
}

/** Parses valid JSON, and leaves each number as the text that it is written as. */
export function spelledJson(text: string): unknown {
  return JSON.parse(text, (_key, value: unknown, context?: { readonly source?: string }) =>
    typeof value === "number" ? context?.source : value,
  );
}

function isTooDeep(value: unknown, depth = 0): boolean {
  if (typeof value !== "object" || value === null) return false;
  return depth >= DEPTH_MAX || Object.values(value).some((part) => isTooDeep(part, depth + 1));
}
