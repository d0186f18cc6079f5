import { expect, test } from "bun:test";
import { retentionOf, retentionOfNewServer } from "../../src/cli/flags/retention-flags.ts";

function firstStart(flags) {
  const said: string[] = [];
  return { ...retentionOfNewServer(retentionOf(flags), (text) => said.push(text)), said };
}

test("a new server purges automatically and says so, even if it keeps no old versions", () => {
  const said = [expect.stringContaining("--auto-purge off")];
  expect(firstStart({})).toEqual({ autoPurge: true, said });
  expect(firstStart({ keepVersions: "0" })).toEqual({ autoPurge: true, keepVersions: 0, said });
});

test.each([
  ["--keep-versions", { keepVersions: "10" }],
  ["--tombstone-grace", { keepVersions: "0", tombstoneGrace: "7d" }],
  ["--orphan-age and --keep-for", { orphanAge: "1d", keepFor: "1d" }],
])("a new server says that automatic purging is off because of %s", (named, flags) => {
  const { autoPurge, said } = firstStart(flags);
  expect([autoPurge, said]).toEqual([undefined, [expect.stringContaining(`is off because of ${named},`)]]);
});

test("an explicit --auto-purge decides, and needs no notice", () => {
  expect(firstStart({ keepVersions: "0", autoPurge: "off" })).toMatchObject({ autoPurge: false, said: [] });
  expect(firstStart({ keepFor: "1d", autoPurge: "on" })).toMatchObject({ autoPurge: true, said: [] });
  expect(() => firstStart({ autoPurge: "maybe" })).toThrow("takes on or off");
});
