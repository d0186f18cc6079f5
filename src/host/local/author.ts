import { hostname } from "node:os";

/** The author that is recorded with changes: `user@host`. */
export function author(): string {
  const user = process.env.USER || process.env.LOGNAME || `uid${process.getuid?.() ?? ""}`;
  return `${user}@${hostname()}`;
}
