/**
 * The types of ids. They tell the reader what a value is, but the compiler does not keep them apart: the brands are optional, so
 * any number passes as a `NodeNumber`, and any string, such as a `ChunkId`, as a `Path`.
 */
import { QdfsError } from "./errors.ts";

declare const brand: unique symbol;

/** A DataNode's number. The SuperNode assigns it at admission and never reuses it. 0: none. Shown as `dn-<number>`. */
export type NodeNumber = number & { readonly [brand]?: "node" };

/** The name of a register, exactly as it is stored (base/register-name.ts), or of a directory. */
export type Path = string & { readonly [brand]?: "path" };

/** `<upload>-<index>`: 16 hex digits, a dash, a decimal number. */
export type ChunkId = string;

/**
 * Clients are readers, editors, writers or admins. A gateway also acts on behalf of the owners of S3 keys. A newcomer may only
 * join the cluster as a DataNode.
 */
export type AccessRole = "reader" | "editor" | "writer" | "admin" | "gateway" | "datanode" | "supernode" | "newcomer";

export function nodeName(node: number): string {
  return `dn-${node}`;
}

/** The number in `dn-3`, or undefined. */
export function parseNodeName(name: string): NodeNumber | undefined {
  const match = /^(?:dn-)?([1-9]\d{0,6})$/.exec(name);
  return match?.[1] === undefined ? undefined : Number(match[1]);
}

/** Like parseNodeName, but throws. @throws QdfsError BAD_USAGE */
export function nodeNamed(name: string): NodeNumber {
  const number = parseNodeName(name);
  if (number === undefined)
    throw new QdfsError("BAD_USAGE", `"${name}" is not the name of a DataNode; the names are dn-1, dn-2, …`);
  return number;
}
