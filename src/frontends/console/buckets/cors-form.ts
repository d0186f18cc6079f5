/** A CORS rule as the fields of a form. The result must pass the same checks as an S3 request. Pure. */
import { andList } from "../../../core/base/text.ts";
import { parseCount } from "../../../core/base/units.ts";
import { typedOrigin } from "../../../core/base/web-address.ts";
import type { CorsRule } from "../../../core/bucket-settings/settings.ts";
import { originWarning } from "../../buckets/unmatched-rules.ts";
import { validateCorsRules } from "../../s3/gateway/cors.ts";
import { fieldError, parseField } from "../requests/fields.ts";
import type { RuleForm } from "./rule-form.ts";

const BLANK: CorsRule = { origins: [], methods: [], headers: [], exposed: [] };
const VALID: CorsRule = { ...BLANK, origins: ["*"], methods: ["GET"] };

/** For each field, the part of the rule that its text sets. */
const PARSERS: Readonly<Record<string, (text: string) => Partial<CorsRule>>> = {
  origins: (text) => ({ origins: listIn(text).map(checkedOrigin) }),
  methods: (text) => ({ methods: listIn(text.toUpperCase()) }),
  headers: (text) => ({ headers: headerNames("headers", text) }),
  exposed: (text) => ({ exposed: headerNames("exposed", text) }),
  maxAge: (text) => ({ maxAgeSec: text.trim() === "" ? undefined : parseCount(text, "This field", 0) }),
};

export const CORS_FORM: RuleForm<CorsRule> = {
  names: Object.keys(PARSERS),
  show: ({ id, origins, methods, headers, exposed, maxAgeSec }) => ({
    title: id || origins.join(", "),
    summary: `Allows ${andList(methods)} from ${origins.includes("*") ? "all web sites" : andList(origins)}.`,
    warnings: origins.flatMap(originWarning),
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

/** S3 accepts any text, but only the form that browsers send can match. */
function checkedOrigin(text: string): string {
  const { origin, mistake } = typedOrigin(text);
  if (mistake === undefined) return origin;
  throw fieldError("origins", `${text} would never match, because ${mistake}.`);
}

function headerNames(field: "headers" | "exposed", text: string): readonly string[] {
  const names = listIn(text);
  const wrong = names.find((name) => !/^[\w!#$%&'*+.^`|~-]+$/.test(name));
  if (wrong !== undefined) throw fieldError(field, `${wrong} is not the name of a header.`);
  if (field === "exposed" && names.some((name) => name !== "*" && name.includes("*")))
    throw fieldError(field, "Browsers accept no * in the name of an exposed header. List each header.");
  return names;
}
