/** Edits one rule of a bucket's list of lifecycle or CORS rules, and leaves the others exactly as they are stored. Pure. */
import type { ShownRule } from "../models/admin-model.ts";
import { changedMeanwhile, fingerprintOf, type SentFields } from "../requests/fields.ts";

export interface RuleForm<Rule> {
  /** The names of the form's fields. */
  readonly names: readonly string[];
  show(rule: Rule): Omit<ShownRule, "seen">;
  /**
   * Applies the fields that were sent to a rule, and keeps the rest of it. `old` is undefined for a new rule.
   * @throws QdfsError BAD_USAGE: S3 would refuse the rule, or the list with it
   */
  edit(old: Rule | undefined, sent: SentFields<string>, others: readonly Rule[]): Rule;
}

export function shownRules<Rule>(form: RuleForm<Rule>, rules: readonly Rule[]): readonly ShownRule[] {
  return rules.map((rule) => ({ seen: fingerprintOf(rule), ...form.show(rule) }));
}

/** `seen` is null for a new rule. @throws QdfsError BAD_USAGE, VERSION_DIFFERS */
export function withRule<Rule>(
  form: RuleForm<Rule>,
  rules: readonly Rule[],
  seen: string | null,
  sent: SentFields<string>,
): Rule[] {
  const at = seen === null ? rules.length : indexOf(rules, seen);
  return rules.toSpliced(at, 1, form.edit(rules[at], sent, rules.toSpliced(at, 1)));
}

/** @throws QdfsError VERSION_DIFFERS */
export function withoutRule<Rule>(rules: readonly Rule[], seen: string): Rule[] {
  return rules.toSpliced(indexOf(rules, seen), 1);
}

function indexOf(rules: readonly unknown[], seen: string): number {
  const at = rules.findIndex((rule) => fingerprintOf(rule) === seen);
  if (at === -1) throw changedMeanwhile("the rule");
  return at;
}
