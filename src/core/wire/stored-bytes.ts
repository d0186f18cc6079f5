import type { Accept } from "./generated/messages.ts";

/** The bytes that a replica stores for an accept. */
export function storedBytes({ head, content, combined = [] }: Accept): number {
  return combined.reduce((sum, { length }) => sum + length, head.length + content.length);
}
