/** Disabled guards of who may trace requests. */
import { disabledGuards, type UnitTestBug } from "./planted-bug.ts";

const TEST = "test/frontends/s3/trace/admin-trace.test.ts";

export const TRACE_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("src/frontends/s3/admin/admin-api.ts", TEST, [
    ["every user may begin a trace", "    await requireRight();\n", "", "only managers and users"],
  ]),
  ...disabledGuards("src/frontends/s3/admin/trace.ts", TEST, [
    ["a trace outlasts the right to it", "await call.requireRight();", "", "loses the right"],
  ]),
  ...disabledGuards("src/frontends/iam/managing.ts", TEST, [
    [
      "service accounts and sessions may trace",
      "if (caller.serviceAccount !== undefined || isDelegatedSession(session)) return false;",
      "",
      "only managers and users",
    ],
  ]),
  ...disabledGuards("src/frontends/iam/policy/user-dialect.ts", TEST, [
    ["a Deny does not prevent a trace", '["Trace", ["admin:servertrace"]],', "", "only managers and users"],
  ]),
  ...disabledGuards("src/core/access/control-calls.ts", TEST, [
    ["a reader may trace", 'readTrace: { roles: ["gateway", "admin"] }', "readTrace: { roles: READERS }", "the cluster's tokens"],
  ]),
];
