import { QdfsError, unreachable } from "../../core/base/errors.ts";
import type { Judgement } from "./judge.ts";

/** The failure that ends a command after it has printed the judgement; undefined: no violation. */
export function failureOf({ verdict, violations }: Judgement): QdfsError | undefined {
  switch (verdict) {
    case "ok":
      return undefined;
    case "violated":
      return new QdfsError(
        "VIOLATION",
        `the answers violate the guarantees: ${violations[0]?.path}: ${violations[0]?.contradiction}`,
      );
    case "unknown":
      return new QdfsError("UNDECIDED", "no violation was found, but not everything could be checked");
    default:
      return unreachable(verdict);
  }
}
