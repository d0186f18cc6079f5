/**
 * Proves that a disk was cloned or rolled back (P33, P34). Each DataNode of a secure cluster periodically signs its commit count,
 * and the others keep the latest one. If they later reject its disk, they present that count. The rejected DataNode can verify
 * its own signature, so a compromised DataNode cannot force another one to shut down.
 */
import { createPrivateKey } from "node:crypto";
import type { HeardDisk } from "../wire/generated/messages.ts";
import { isSigned, publicPartOf, signatureOf } from "./keys.ts";

/** If a disk loses only the commits of its last tenth of a second, there may be no proof of that. */
const SIGN_EVERY_MS = 100;

/** The key of one DataNode. */
export interface CountKey {
  /** Minimum time between two signatures. */
  readonly everyMs: number;
  sign(text: Buffer): Buffer;
  isSigned(text: Buffer, signature: Buffer): boolean;
}

/** `pem`: the private key. */
export function countKeyOf(pem: string): CountKey {
  const key = createPrivateKey(pem);
  const publicKey = publicPartOf(key);
  return {
    everyMs: SIGN_EVERY_MS,
    sign: (text) => signatureOf(text, key),
    isSigned: (text, signature) => isSigned(text, signature, publicKey),
  };
}

export interface SignedCount extends Pick<HeardDisk, "run" | "commits"> {
  /** The last restore of all the cluster's disks from a snapshot (ClusterMap.restoredBy); "": none. Such disks lack commits. */
  readonly restoredBy: string;
}

const SIGNED = /^(\S{1,64}) (\d{1,16}) (\S{0,64}) ([\w-]{1,200})$/;

function textOf({ run, commits, restoredBy }: SignedCount): string {
  return `${run} ${commits} ${restoredBy}`;
}

/** Formats a signed count as `RUN COMMITS RESTORED-BY SIGNATURE`. */
export function signedCount(count: SignedCount, key: CountKey): string {
  const text = textOf(count);
  return `${text} ${key.sign(bytesOf(text)).toString("base64url")}`;
}

/** Parses a signed count. Returns undefined if it is malformed or its signature is invalid. */
export function countIn(signed: unknown, isSigned: CountKey["isSigned"]): SignedCount | undefined {
  const [, incarnation = "", commits, restoredBy = "", signature = ""] = SIGNED.exec(String(signed)) ?? [];
  const count = { run: incarnation, commits: Number(commits), restoredBy };
  return incarnation !== "" && isSigned(bytesOf(textOf(count)), Buffer.from(signature, "base64url")) ? count : undefined;
}

export function isSignedCount(text: string): boolean {
  return SIGNED.test(text);
}

function bytesOf(text: string): Buffer {
  return Buffer.from(`qdfs commit count\n${text}`);
}
