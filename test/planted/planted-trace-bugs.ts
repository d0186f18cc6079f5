/** Disabled guards of who may trace requests. */
import { disabledGuards, type UnitTestBug } from "./planted-bug.ts";

const TEST = "test/frontends/s3/trace/admin-trace.test.ts";

export const TRACE_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("src/frontends/s3/admin/admin-api.ts", TEST, [
    ["every user may begin a trace", "    await requireRight();\n", "", "only managers"],
  ]),
  ...disabledGuards("src/frontends/s3/admin/trace.ts", TEST, [
    ["a trace outlasts the right to it", "await call.requireRight();", "", "loses the right"],
  ]),
  ...disabledGuards("src/frontends/iam/policy/user-dialect.ts", TEST, [
    ["a Deny does not prevent a trace", 'name.startsWith("admin:"))) denied', 'name === "admin:*")) denied', "only managers"],
    [
      "the policy diagnostics allows a trace",
      'names.includes("admin:*") ?',
      'names.some((name) => name.startsWith("admin:")) ?',
      "only managers",
    ],
  ]),
  ...disabledGuards("src/core/access/control-calls.ts", TEST, [
    ["a reader may trace", 'readTrace: { roles: ["gateway", "admin"] }', "readTrace: { roles: READERS }", "the cluster's tokens"],
  ]),
];
