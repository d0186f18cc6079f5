/** A directory tree as a value, which can be written to and read from a local disk or a cluster without qdfs's commands. */
import {
  chmodSync,
  lstatSync,
  lutimesSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import type { Client } from "../../../../src/client/connect.ts";
import { directoriesAbove, unmarked } from "../../../../src/core/base/register-name.ts";

export interface Entry {
  readonly kind: "file" | "directory" | "link";
  readonly mode: number;
  /** The bytes of a file in Latin-1, or the target of a link. */
  readonly content: string;
}

/** The entries by their relative paths. A directory comes before its contents. */
export type Tree = Readonly<Record<string, Entry>>;

export const file = (content: string, mode = 0o644): Entry => ({ kind: "file", mode, content });
export const directory = (mode = 0o755): Entry => ({ kind: "directory", mode, content: "" });
export const link = (target: string): Entry => ({ kind: "link", mode: 0o777, content: target });

export function describeEntry(entry: Entry | undefined): string {
  return entry === undefined ? "nothing" : `${entry.kind} ${entry.mode.toString(8)} ${entry.content}`.trim();
}

export function writeLocal(root: string, tree: Tree): void {
  mkdirSync(root, { recursive: true });
  for (const [name, { kind, mode, content }] of Object.entries(tree)) {
    const path = join(root, name);
    if (kind === "link") symlinkSync(content, path);
    else if (kind === "file") writeFileSync(path, content, "latin1");
    else mkdirSync(path);
    if (kind !== "link") chmodSync(path, mode);
  }
  // qdfs skips a directory whose time is unchanged, so the clock must not decide which times are equal.
  for (const [index, name] of Object.keys(tree).entries()) lutimesSync(join(root, name), 1e9 + index, 1e9 + index);
}

export function readLocal(root: string): Tree {
  const tree: Record<string, Entry> = {};
  const visit = (name: string): void => {
    const path = join(root, name);
    const stat = lstatSync(path);
    if (stat.isSymbolicLink()) tree[name] = link(readlinkSync(path));
    else if (stat.isFile()) tree[name] = file(readFileSync(path, "latin1"), stat.mode & 0o777);
    else {
      tree[name] = directory(stat.mode & 0o777);
      for (const child of readdirSync(path).sort()) visit(join(name, child));
    }
  };
  for (const name of readdirSync(root).sort()) visit(name);
  return tree;
}

export async function writeCluster(client: Client, root: string, tree: Tree): Promise<void> {
  await Promise.all(
    Object.entries(tree).map(([name, { kind, mode, content }]) =>
      kind === "directory"
        ? client.makeDirectory(join(root, name), { mode })
        : client.put(join(root, name), Buffer.from(content, "latin1"), { kind, mode }),
    ),
  );
}

/** @throws if a file and a directory have the same name, which a cluster can store but these commands must never cause */
export async function readCluster(client: Client, root: string): Promise<Tree> {
  const listed = await Array.fromAsync(client.list(root, { recursive: true }));
  const entries = await Promise.all(
    listed.map(async ({ path, directory: isDirectory, link: isLink }): Promise<[string, Entry]> => {
      const name = unmarked(path).slice(root.length + 1);
      if (isDirectory) return [name, directory((await client.head(path))?.mode || undefined)];
      const { version, body } = await client.get(path);
      const content = Buffer.concat(await Array.fromAsync(body)).toString("latin1");
      return [name, isLink ? link(content) : file(content, version.mode)];
    }),
  );
  const directories = listed.flatMap(({ path }) => directoriesAbove(path.slice(root.length + 1)));
  const both = entries.find(([name, { kind }]) => kind !== "directory" && directories.includes(name));
  if (both !== undefined) throw new Error(`${both[0]} is both a file and a directory`);
  return Object.fromEntries([...directories.map((name) => [name, directory()] as const), ...entries]);
}
