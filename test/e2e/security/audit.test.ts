/** The audit log of a secure cluster, with the compiled executable on real processes. */
import { expect, test } from "bun:test";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Exit } from "../../../src/core/base/errors.ts";
import { fails, startCluster } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

interface Entry {
  readonly server: string;
  readonly who: string;
  readonly what: string;
  readonly outcome: string;
}

test.if(LONG)("the audit log shows who did what, and names the servers whose logs somebody has changed", async () => {
  await using cluster = await startCluster({ nodes: 4, superFlags: ["--secure"] });
  const tokenOf = async (role: string, name: string) => {
    const [made] = await cluster.rows<{ readonly token: string }>(["token", "create", "--role", role, "--name", name]);
    return { env: { QDFS_SUPERNODE: made?.token ?? "" } };
  };
  const [writer, reader] = [await tokenOf("writer", "wilma"), await tokenOf("reader", "rudi")];

  await cluster.ok(["put", "-", "/notes"], { ...writer, stdin: "hello" });
  await fails(cluster, Exit.DENIED, ["rm", "/notes"], reader);
  await fails(cluster, Exit.DENIED, ["audit"], reader);
  await cluster.ok(["drain", "dn-4"]);

  const entries = await cluster.rows<Entry>(["audit"]);
  const put = entries.find(({ who, outcome }) => who === "wilma" && outcome === "done");
  expect(put).toMatchObject({ what: "put", path: "/notes", version: 1, from: "127.0.0.1" });
  expect(entries).toContainEqual(
    expect.objectContaining({ who: "rudi", what: "remove", path: "/notes", outcome: "ACCESS_DENIED" }),
  );
  expect(entries).toContainEqual(expect.objectContaining({ who: "admin", what: "drain dn-4", server: "sn-1", outcome: "done" }));
  expect(entries).toContainEqual(
    expect.objectContaining({ what: expect.stringMatching(/^token create --role reader .*--name rudi$/) }),
  );
  const hers = await cluster.rows<Entry>(["audit", "--who", "wilma", "--prefix", "/notes"]);
  expect(hers).toEqual(entries.filter(({ who }) => who === "wilma"));
  const sound = await cluster.ok(["audit", "verify"]);
  expect(sound.stdout.toString().match(/as they were written/g)).toHaveLength(5);

  const names = ["dn-1", "dn-2", "dn-3", "dn-4"];
  const cut = names.find((name) => name !== put?.server) ?? "";
  const change = (name: string, changed: (text: string) => string): void => {
    const directory = join(cluster.dir, name.replace("-", ""), "audit");
    const file = join(directory, readdirSync(directory)[0] ?? "");
    writeFileSync(file, changed(readFileSync(file, "utf8")));
  };
  change(put?.server ?? "", (text) => text.replace("wilma", "admin"));
  change(cut, (text) => text.slice(0, text.indexOf("\n") + 1));
  const checked = await cluster.run(["audit", "verify"]);
  const lines = checked.stdout.toString();
  expect(checked.exit).toBe(Exit.VIOLATION);
  expect(lines).toContain(`${put?.server}: lines were changed, added, removed or moved: `);
  expect(lines).toMatch(new RegExp(`^${cut}: (the end is|\\d+ batches are) missing`, "m"));
  expect(lines.match(/as they were written/g)).toHaveLength(3);

  await cluster.nodes[0].stop();
  const partial = await fails(cluster, Exit.UNAVAILABLE, ["audit"]);
  expect([partial.stdout.length > 0, partial.stderr]).toEqual([
    true,
    expect.stringContaining("the audit log of dn-1 is missing"),
  ]);
});
