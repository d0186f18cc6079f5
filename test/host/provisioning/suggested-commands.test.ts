/** A command without an address would change the store at the default port, which may be another one. */
import { expect, test } from "bun:test";
import { howToEnd } from "../../../src/host/provisioning/dropped.ts";
import { heldBackWarnings } from "../../../src/host/provisioning/missing-record.ts";

test.each([
  ["", []],
  [" --supernode 127.0.0.1:7250", ["--supernode", "127.0.0.1:7250"]],
])("the commands in the warnings about a file end with %p", (ending, flags) => {
  const field = { kind: "buckets", name: "site", field: "absent" };
  const run = { declaration: { source: { name: "a.toml", path: "a.toml" } } };
  expect(howToEnd(field, flags)).toContain(`\`qdfs bucket rm site${ending}\``);
  expect(heldBackWarnings({ flags }, run, [field])[0]).toContain(`\`qdfs provision a.toml${ending}\``);
});
