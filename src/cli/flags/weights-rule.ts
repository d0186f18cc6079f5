import { QdfsError } from "../../core/base/errors.ts";

/** Parses the rule by which DataNodes get their weights. @throws QdfsError BAD_USAGE */
export function isBySize(rule: string): boolean {
  if (rule === "size" || rule === "equal") return rule === "size";
  throw new QdfsError("BAD_USAGE", `${JSON.stringify(rule)} is not a rule for weights; use size or equal`);
}
