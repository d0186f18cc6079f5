/** The file in which a user's commands remember their usual store (usual-store.ts). No failure here stops a command. */
import { accessSync, constants, existsSync, mkdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { hostname } from "node:os";
import { dirname, join, resolve } from "node:path";
import { systemCode } from "../../core/base/errors.ts";
import { homeDirectory } from "../../core/base/home.ts";
import { parseJson } from "../../core/base/json.ts";

export interface KnownStore {
  /** The port of its first SuperNode. */
  readonly port: number;
  /** It is undefined while the store starts. */
  readonly clusterId?: string | undefined;
  /** The user who runs it, if the system can tell. */
  readonly user?: number | undefined;
  readonly directory?: string | undefined;
  /** The file system on which the directory was seen to hold the cluster. It tells a deleted store from an unmounted one. */
  readonly device?: number | undefined;
}

export interface KnownStores {
  /** A store with --temp, which counts only while it runs. */
  readonly trial?: KnownStore | undefined;
  /** The last store, other than a trial, that a command has reached without naming it. */
  readonly reached?: KnownStore | undefined;
  /** A store that the user has started while `reached` was down, and that no command has reached yet. */
  readonly started?: KnownStore | undefined;
}

/** Several machines may share a home directory, so each has its own file. */
export function usualStoreFile(): string {
  const state = process.env.XDG_STATE_HOME || join(homeDirectory(), ".local/state");
  return resolve(state, "qdfs/usual-store", `${encodeURIComponent(hostname())}.json`);
}

/** A program that gives qdfs an environment of its own, as a test does, has no home. But systemd sets no HOME for root. */
function hasHome(): boolean {
  const { HOME, XDG_STATE_HOME, INVOCATION_ID } = process.env;
  return Boolean(HOME || XDG_STATE_HOME || INVOCATION_ID);
}

/** A file that this user cannot replace is ignored, because it could never follow a change of stores. */
export function readKnownStores(): KnownStores {
  if (!hasHome()) return {};
  const file = usualStoreFile();
  try {
    accessSync(dirname(file), constants.W_OK);
    const { trial, reached, started } = Object(parseJson(readFileSync(file, "utf8")));
    return { trial: asStore(trial), reached: asStore(reached), started: asStore(started) };
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return {};
  }
}

function asStore(value: unknown): KnownStore | undefined {
  const { port, clusterId, user, directory, device } = Object(value);
  if (!Number.isInteger(port) || port < 1 || port >= 2 ** 16) return undefined;
  const text = (field: unknown) => (typeof field === "string" ? field : undefined);
  const number = (field: unknown) => (typeof field === "number" ? field : undefined);
  return { port, clusterId: text(clusterId), user: number(user), directory: text(directory), device: number(device) };
}

export function writeKnownStores(stores: KnownStores): void {
  if (!hasHome()) return;
  const file = usualStoreFile();
  const temporary = `${file}.${process.pid}`;
  try {
    // `sudo` may keep the caller's HOME, where files of root would be in the way.
    if (process.geteuid?.() === 0 && statSync(nearestExisting(dirname(file))).uid !== 0) return;
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
    try {
      writeFileSync(temporary, `${JSON.stringify(stores)}\n`, { mode: 0o600 });
      renameSync(temporary, file);
    } finally {
      rmSync(temporary, { force: true });
    }
  } catch (error) {
    if (systemCode(error) === "") throw error;
  }
}

export function nearestExisting(path: string): string {
  return existsSync(path) || dirname(path) === path ? path : nearestExisting(dirname(path));
}
