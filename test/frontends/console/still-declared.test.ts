/** The web console says when a provisioning file still declares what it has revoked. */
import { expect, test } from "bun:test";
import { provisionAtStart } from "../../../src/cli/provisioning/at-start.ts";
import { ROOT_KEY, SharedConsole, secretOf, userWith } from "./shared-console.ts";

test("a revocation gets a warning only if the file declares the key, and only managers learn the file's name", async () => {
  await using served = await SharedConsole.start("secure");
  const user = { "secret-key-env": "THE_SECRET" };
  const key = { ...user, user: "owner" };
  const file = {
    users: { left: user, leaked: user, paused: { ...user, enabled: true }, owner: user },
    "service-accounts": { ofleft: { ...key, user: "left" }, first: key, second: key },
  };
  const env = { THE_SECRET: secretOf("owner"), QDFS_PROVISION_TEXT: JSON.stringify(file) };
  const output = { notice: () => {}, warning: () => {} };
  const start = { file: undefined, env, server: "", targets: [], buckets: [], hasMirror: false, output };
  await provisionAtStart(served.runtime, served.address, start);
  await served.changeUsers(userWith("manual"));
  const [root, owner] = await Promise.all([served.signIn(ROOT_KEY.accessKey), served.signIn("owner")]);
  const answers = await Promise.all([
    root.call("POST remove-user", { name: "left" }),
    root.call("POST user-secret", { name: "leaked" }),
    root.call("POST change-user", { name: "paused" }, { status: "off" }),
    root.call("POST change-service-account", { accessKey: "first" }, { status: "off" }),
    owner.call("POST remove-service-account", { accessKey: "second" }),
    root.call("POST remove-user", { name: "manual" }),
  ]);
  expect(answers.filter(({ status }) => status !== 200)).toEqual([]);
  expect(answers.map(({ json }) => json.warning)).toEqual([
    expect.stringMatching(/QDFS_PROVISION_TEXT still declares the user left, .*absent = true.* the service account ofleft, /),
    expect.stringContaining("still declares an old secret key of the user leaked"),
    expect.stringMatching(/the user paused, .* would enable it again/),
    expect.stringMatching(/the service account first, so a new store .*enabled = false/),
    "Warning: a provisioning file may undo this change. Tell an administrator about it.",
    undefined,
  ]);
});
