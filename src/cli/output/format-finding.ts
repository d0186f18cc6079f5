import type { Finding } from "../../client/connect.ts";
import { typedName } from "../../core/base/path.ts";
import { oneLine } from "../../core/base/text.ts";

/** `content of /a@3: the bytes are missing; repaired`. */
export function formatFinding({ what, path, name, why, repaired, isObsolete }: Finding): string {
  if (what === "database") return `the database (${name}): ${oneLine(why)}; \`qdfs doctor\` names the next step`;
  const file = path === "" ? "" : ` of ${typedName(path)}`;
  const subject = what === "chunk" || what === "shard" ? `${what} ${name}${file}` : `${what}${file}${name}`;
  return `${subject}: ${oneLine(why)}; ${repaired ? "repaired" : isObsolete ? "no longer needed" : "not repaired yet"}`;
}
