/** Policies of upload forms. With a policy, the owner of a secret key lets others upload certain files. */
import { CUSTOMER_KEY } from "./customer-key.ts";
import { S3Error } from "./s3-error.ts";
import { timeIn } from "./values.ts";

type Condition =
  | { readonly kind: "eq" | "starts-with"; readonly field: string; readonly value: string }
  | { readonly kind: "content-length-range"; readonly min: number; readonly max: number };

export interface SizeRange {
  readonly min: number;
  readonly max: number;
}

/**
 * `policy`: JSON in base64. `fields`: the fields of the form, with names in lower case. Returns the allowed length of the file.
 * @throws S3Error AccessDenied, InvalidPolicyDocument
 */
export function checkPolicy(policy: string, fields: ReadonlyMap<string, string>, bucket: string, nowMs: number): SizeRange {
  const { expiresMs, conditions } = parsePolicy(policy);
  if (nowMs > expiresMs) throw denied("Policy expired.");
  const range = { min: 0, max: Number.POSITIVE_INFINITY };
  const covered = new Set(["policy", "x-amz-signature", "awsaccesskeyid", "signature"]);
  for (const condition of conditions) {
    if (condition.kind === "content-length-range") {
      range.min = Math.max(range.min, condition.min);
      range.max = Math.min(range.max, condition.max);
      continue;
    }
    const { kind, field, value } = condition;
    const given = field === "bucket" ? bucket : (fields.get(field) ?? "");
    if (kind === "eq" ? given !== value : !startsWith(field, given, value)) {
      const shown = field.startsWith(CUSTOMER_KEY) ? "..." : value; // denials are logged
      throw denied(`Policy Condition failed: ${JSON.stringify([kind, `$${field}`, shown])}`);
    }
    covered.add(field);
  }
  const extra = ["bucket", ...fields.keys()].filter((name) => !covered.has(name) && !name.startsWith("x-ignore-"));
  if (extra.length > 0) throw denied(`Extra input fields: ${extra.join(", ")}`);
  return range;
}

/** Browsers use the last type of a list such as `image/png,text/html`. So every type in it must have the prefix, as in S3. */
function startsWith(field: string, given: string, prefix: string): boolean {
  if (!given.startsWith(prefix)) return false;
  const further = field === "content-type" ? given.slice(prefix.length).split(",").slice(1) : [];
  return further.every((type) => type.trim().startsWith(prefix));
}

function parsePolicy(policy: string): { readonly expiresMs: number; readonly conditions: readonly Condition[] } {
  let document: unknown;
  try {
    document = JSON.parse(Buffer.from(policy, "base64").toString());
  } catch {
    throw invalid("it is not JSON in base64");
  }
  const { expiration, conditions } = isRecord(document) ? document : {};
  const expiresMs = typeof expiration === "string" ? timeIn(expiration) : undefined;
  if (expiresMs === undefined) throw invalid("expiration must be a time in ISO 8601");
  if (!Array.isArray(conditions)) throw invalid("conditions must be a list");
  const parsed = conditions.flatMap(conditionsOf);
  if (parsed.length === 0) throw invalid("it has no conditions");
  return { expiresMs, conditions: parsed };
}

/** `{"acl": "private"}` means the same as `["eq", "$acl", "private"]`. */
function conditionsOf(condition: unknown): readonly Condition[] {
  const rows: readonly unknown[][] = Array.isArray(condition)
    ? [condition]
    : Object.entries(isRecord(condition) ? condition : {}).map(([name, value]) => ["eq", `$${name}`, value]);
  // Converting deeply nested lists to a text or a number would overflow the stack.
  if (rows.some((row) => row.some(isRecord))) throw invalid("a condition may contain only strings and numbers");
  return rows.map(([kind, first, second]) => {
    const name = String(kind).toLowerCase();
    if (name === "content-length-range" && Number(first) >= 0 && Number(second) >= 0) {
      return { kind: name, min: Number(first), max: Number(second) };
    }
    if ((name === "eq" || name === "starts-with") && typeof first === "string" && typeof second === "string") {
      return { kind: name, field: first.replace("$", "").toLowerCase(), value: second };
    }
    throw invalid(`${JSON.stringify(condition)} is not a condition`);
  });
}

function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null;
}

function denied(why: string): S3Error {
  return new S3Error("AccessDenied", `Invalid according to Policy: ${why}`);
}

function invalid(why: string): S3Error {
  return new S3Error("InvalidPolicyDocument", `The policy of the form is not valid: ${why}.`);
}
