/** A CORS rule as the fields of a form. The result must pass the same checks as an S3 request. Pure. */
import { andList } from "../../../core/base/text.ts";
import { parseCount } from "../../../core/base/units.ts";
import type { CorsRule } from "../../../core/bucket-settings/settings.ts";
import { validateCorsRules } from "../../s3/gateway/cors.ts";
import { fieldError, parseField } from "../requests/fields.ts";
import type { RuleForm } from "./rule-form.ts";

const BLANK: CorsRule = { origins: [], methods: [], headers: [], exposed: [] };
const VALID: CorsRule = { ...BLANK, origins: ["*"], methods: ["GET"] };

/** For each field, the part of the rule that its text sets. */
const PARSERS: Readonly<Record<string, (text: string) => Partial<CorsRule>>> = {
  origins: (text) => ({ origins: listIn(text).map(checkedOrigin) }),
  methods: (text) => ({ methods: listIn(text.toUpperCase()) }),
  headers: (text) => ({ headers: listIn(text) }),
  exposed: (text) => ({ exposed: listIn(text) }),
  maxAge: (text) => ({ maxAgeSec: text.trim() === "" ? undefined : parseCount(text, "This field", 0) }),
};

export const CORS_FORM: RuleForm<CorsRule> = {
  names: Object.keys(PARSERS),
  show: ({ id, origins, methods, headers, exposed, maxAgeSec }) => ({
    title: id || origins.join(", "),
    summary: `Allows ${andList(methods)} from ${origins.includes("*") ? "all web sites" : andList(origins)}.`,
    fields: {
      origins: origins.join(", "),
      methods: methods.join(", "),
      headers: headers.join(", "),
      exposed: exposed.join(", "),
      maxAge: String(maxAgeSec ?? ""),
    },
  }),
  edit(old, sent, others) {
    let rule = old ?? BLANK;
    for (const [field, parse] of Object.entries(PARSERS)) {
      const text = sent[field] ?? (old === undefined ? "" : undefined);
      if (text === undefined) continue;
      const part = parseField(field, () => parse(text));
      // In a rule that is valid otherwise, the checks can only object to this field.
      parseField(field, () => validateCorsRules([{ ...VALID, ...part }]));
      rule = { ...rule, ...part };
    }
    const all = [...others, rule];
    parseField(undefined, () => validateCorsRules(all));
    return rule;
  },
};

function listIn(text: string): readonly string[] {
  return text.split(/[\s,]+/).filter((item) => item !== "");
}

/** S3 accepts any text, but a pasted URL with a path or a final slash would never match what browsers send. */
function checkedOrigin(origin: string): string {
  if (!/:\/\/.*\//.test(origin)) return origin;
  throw fieldError("origins", `${origin} would never match, because an origin has no path and no final slash.`);
}
