/** Where the secrets that a server makes go: to a terminal, or to a private file. Any other output may end up in a log. */
import { createHash } from "node:crypto";
import { accessSync, constants, existsSync, fstatSync, mkdirSync, mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { Option } from "clipanion";
import { shellQuote } from "../../core/base/shell.ts";
import { asLocalFailure, localFailure } from "../../host/local/local-failure.ts";
import { writeDurably } from "../../host/local/replace-file.ts";
import { readSmallFile } from "../../host/local/small-file.ts";
import { PARENT_ENV } from "../../host/supervisor/child-protocol.ts";
import { GENERATED_SECRETS } from "../../host/supervisor/up-directory.ts";
import { clustersFile } from "../locations/clusters.ts";

const NAMES = {
  admin: "QDFS_ADMIN_TOKEN",
  join: "QDFS_JOIN_TOKEN",
  recoveryKey: "QDFS_RECOVERY_KEY",
  accessKey: "QDFS_S3_ACCESS_KEY",
  secretKey: "QDFS_S3_SECRET_KEY",
  consoleLink: "QDFS_CONSOLE_LINK",
} as const;

export type Secrets = { readonly [Name in keyof typeof NAMES]?: string | undefined };

export function secretsFileOption() {
  return Option.String("--secrets-file", {
    description: `FILE write new tokens and keys into this private file (default: print them on a terminal, or else write them to ${GENERATED_SECRETS} in the data directory)`,
  });
}

/** Whether a server may print secrets: its output is a terminal, or a pipe to its supervisor. `named` is --secrets-file. */
export function printsSecrets(named: string | undefined): boolean {
  return named === undefined && (process.stdout.isTTY || process.env[PARENT_ENV] !== undefined);
}

/** Whether the output is kept: in a file, in systemd's journal, or by the first process of a container or a machine. */
export function isLogged(): boolean {
  if (process.stdout.isTTY) return false;
  const output = fstatSync(process.stdout.fd);
  return output.isFile() || process.env.JOURNAL_STREAM === `${output.dev}:${output.ino}` || process.ppid <= 1;
}

/** Like `printsSecrets`, but also true for a program that has started the server with --json, and reads its ready line. */
export function answersWithSecrets(named: string | undefined, json: boolean): boolean {
  return printsSecrets(named) || (named === undefined && json && !isLogged());
}

/** The file for the secrets that a server may not print. The caller prints its name. Call this only if there is a secret. */
export function secretsFileFor(named: string | undefined, dataDir: string, isEncrypted: boolean): string {
  return named ?? (isEncrypted ? secretsFileOutside(dataDir) : join(resolve(dataDir), GENERATED_SECRETS));
}

/** Takes the default file off a disk that has been encrypted, and returns where it is now. @throws QdfsError LOCAL_FILE */
export function moveSecretsOutside(dataDir: string): string | undefined {
  const from = secretsFileFor(undefined, dataDir, false);
  if (!existsSync(from)) return undefined;
  const to = secretsFileOutside(dataDir);
  writeDurably(to, Buffer.from(`${[...linesOf(to), ...linesOf(from)].join("\n")}\n`));
  rmSync(from);
  return to;
}

/** The disk of an encrypted store must hold no readable secret, so the file is among the user's settings. */
export function secretsFileOutside(dataDir: string): string {
  const name = outsideName(dataDir);
  const settings = dirname(clustersFile());
  try {
    mkdirSync(settings, { recursive: true, mode: 0o700 });
    accessSync(settings, constants.W_OK);
    if (!join(settings, name).startsWith(join(resolve(dataDir), "/"))) return join(settings, name);
  } catch {
    // The user of a container or a service often has no home directory.
  }
  try {
    return join(mkdtempSync(join(tmpdir(), "qdfs-")), name);
  } catch {
    return join(settings, name); // A start that has a secret to write reports why it cannot.
  }
}

function outsideName(dataDir: string): string {
  return `secrets-${createHash("sha256").update(resolve(dataDir)).digest("hex").slice(0, 8)}`;
}

/**
 * Checks that the secrets file is writable. Call it before creating secrets, because they cannot be shown again. `dataDir` need
 * not exist, since the server creates it. @throws QdfsError LOCAL_FILE
 */
export function requireWritable(file: string, dataDir: string): void {
  const directory = dirname(resolve(file));
  if (directory === dataDir && !existsSync(dataDir)) return;
  try {
    accessSync(directory, constants.W_OK);
    if (statSync(file, { throwIfNoEntry: false })?.isFile() === false) throw localFailure(file, "it is not a regular file");
  } catch (error) {
    throw asLocalFailure(error, file);
  }
  linesOf(file);
}

/**
 * Adds the secrets as lines `NAME=value`. A value that is replaced stays as a comment: old backups need the old recovery key.
 * @throws QdfsError LOCAL_FILE
 */
export function writeSecrets(file: string, secrets: Secrets): void {
  const before = linesOf(file);
  const values = new Map(Object.entries(secrets));
  const added = Object.entries(NAMES)
    .flatMap(([field, name]) => (values.get(field) ? [`${name}=${shellQuote(values.get(field) ?? "")}`] : []))
    .filter((line) => !before.includes(line));
  if (added.length === 0) return;
  const nameOf = (line: string) => line.split("=", 1)[0];
  const kept = before.map((line) => (added.some((one) => nameOf(one) === nameOf(line)) ? `# replaced: ${line}` : line));
  writeDurably(file, Buffer.from(`${[...kept, ...added].join("\n")}\n`));
}

/** Marks the root key in a server's secrets file as replaced, unless it is `inForce`. @throws QdfsError LOCAL_FILE */
export function retireRootKey(named: string | undefined, dataDir: string, inForce: Secrets): void {
  const files = named
    ? [named]
    : [join(resolve(dataDir), GENERATED_SECRETS), join(dirname(clustersFile()), outsideName(dataDir))];
  const fields = ["accessKey", "secretKey"] as const;
  for (const file of files) {
    const lines = linesOf(file);
    const ofKey = lines.filter((line) => fields.some((field) => line.startsWith(`${NAMES[field]}=`)));
    if (ofKey.every((line) => fields.some((field) => line === `${NAMES[field]}=${shellQuote(inForce[field] ?? "")}`))) continue;
    writeDurably(file, Buffer.from(`${lines.map((line) => (ofKey.includes(line) ? `# replaced: ${line}` : line)).join("\n")}\n`));
  }
}

function linesOf(file: string): readonly string[] {
  return existsSync(file) ? readSmallFile(file).split("\n").filter(Boolean) : [];
}
