/** Disabled guards that keep secrets out of traces and audit entries, and entries in the queue of an audit webhook. */
import { disabledGuards, type UnitTestBug } from "./planted-bug.ts";

const guardsIn: typeof disabledGuards = (file, test, guards) =>
  disabledGuards(`src/frontends/s3/log/${file}.ts`, `test/frontends/s3/audit-webhook/${test}.test.ts`, guards);

export const AUDIT_WEBHOOK_BUGS: readonly UnitTestBug[] = [
  ...guardsIn("redaction", "entries", [
    ["an unknown header is shown", "signed === undefined) return REDACTED;", "signed === undefined) return value;", "a secret"],
    ["a Referer keeps its query", "value.replace(/[?#].*/s,", "value.replace(/#.*/s,", "a secret"],
    ["a mistyped secret key is shown", "accessKey !== undefined && credential === accessKey + scope", "true", "a secret"],
  ]),
  ...guardsIn("audit-webhook/delivery", "delivery", [
    ["a misconfigured collector loses audit entries", "?? this.sent) < this.sent", "?? Infinity) <= this.sent", "for a minute"],
    ["a file of audit entries is removed before its delivery", "if ((this.#file?.left ?? 0) > 0) return;", "", "spool"],
  ]),
];
