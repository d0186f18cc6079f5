/** Seeded content that compresses well, not at all, or in places. */
import { createHash } from "node:crypto";
import type { Random } from "../../src/core/ports.ts";

export function noise(random: Random, sizeBytes: number): Buffer {
  return createHash("shake128", { outputLength: sizeBytes }).update(random.hex(16)).digest();
}

export function logLines(random: Random, sizeBytes: number): Buffer {
  const first = Math.floor(random.unit() * 1e6);
  const lineOf = (_: unknown, at: number): string => `request ${first + at} for /orders/${(at * 7_919) % 1_000} was answered\n`;
  return Buffer.alloc(sizeBytes, Array.from({ length: Math.ceil(sizeBytes / 32) }, lineOf).join(""));
}

/** `runBytes` of log lines, and then runs of lines, noise and zeros, each of at most twice that length. */
export function mixedContent(random: Random, sizeBytes: number, runBytes: number): Buffer {
  const kinds = [logLines, noise, noise, (_: Random, length: number) => Buffer.alloc(length)];
  const runs = [logLines(random, runBytes)];
  for (let length = runBytes; length < sizeBytes; length += runs.at(-1).length)
    runs.push(kinds[Math.floor(random.unit() * kinds.length)](random, 1 + Math.floor(random.unit() * 2 * runBytes)));
  return Buffer.concat(runs, sizeBytes);
}
