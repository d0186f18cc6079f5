import type { Finding } from "../../client/connect.ts";
import { typedName } from "../../core/base/path.ts";
import { oneLine } from "../../core/base/text.ts";

/** `content of /a@3: the bytes are missing; repaired`. */
export function formatFinding({ what, path, name, why, repaired }: Finding): string {
  if (what === "database") return `the database (${name}): ${oneLine(why)}; \`qdfs doctor\` names the next step`;
  const subject = what === "chunk" ? `chunk ${name} of ${typedName(path)}` : `${what} of ${typedName(path)}${name}`;
  return `${subject}: ${oneLine(why)}; ${repaired ? "repaired" : "not repaired yet"}`;
}
