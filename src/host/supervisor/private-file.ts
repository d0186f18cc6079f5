/** A JSON file with credentials, beside the directories of the servers. With --encrypt, it is sealed with the key file. */
import { existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import { HOW_TO_UNLOCK, type KeyFiles, openWith, readKeyFile } from "../../adapters/storage/files/key-file.ts";
import { replaceSmallFile } from "../../adapters/storage/files/small-file.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { parseJson } from "../../core/base/json.ts";
import { readSmallFile } from "../local/small-file.ts";

const Sealed = v.object({ keyFile: v.string(), sealed: v.string() });

/** With "recorded", a sealed file is opened with the key file that the server used. @throws QdfsError LOCAL_FILE, WRONG_KEY */
export function readPrivateFile(root: string, name: string, keyFiles: KeyFiles | "recorded" | undefined): unknown {
  const path = join(root, name);
  const stored = parseJson(readSmallFile(path));
  if (!v.is(Sealed, stored)) return stored;
  if (keyFiles === undefined) throw new QdfsError("WRONG_KEY", `data directory ${root} is encrypted; ${HOW_TO_UNLOCK}`, { path });
  const files = keyFiles === "recorded" ? { current: stored.keyFile } : keyFiles;
  const opened = openWith(files, name, Buffer.from(stored.sealed, "base64"));
  if (opened === undefined) throw new QdfsError("WRONG_KEY", `${files.current} is not the key of ${path}`, { path });
  return parseJson(opened.toString());
}

/** The key file that has sealed it. Undefined if the file is plain or missing. @throws QdfsError LOCAL_FILE */
export function keyFileOf(root: string, name: string): string | undefined {
  const path = join(root, name);
  const stored = existsSync(path) ? parseJson(readSmallFile(path)) : undefined;
  return v.is(Sealed, stored) ? stored.keyFile : undefined;
}

/** Durable and atomic. Only the owner can read the file. It creates the directory if that is missing. */
export function writePrivateFile(root: string, name: string, value: object, keyFiles: KeyFiles | undefined): void {
  const seal = (keyFile: string) => readKeyFile(keyFile, true).seal(name, Buffer.from(JSON.stringify(value)));
  const stored = keyFiles ? { keyFile: keyFiles.current, sealed: seal(keyFiles.current).toString("base64") } : value;
  mkdirSync(root, { recursive: true });
  replaceSmallFile(root, name, `${JSON.stringify(stored, null, 2)}\n`, 0o600);
}
