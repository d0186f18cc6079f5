/** Which SuperNode of a machine starts with --restored. */
import { expect, test } from "bun:test";
import { latestOf } from "../../../src/host/supervisor/machines/restore-source.ts";
import { mapOf } from "../../core/doctor/fakes.ts";

const members = [1, 2].map((number) => ({ number, address: `h:700${number}`, diskId: `s${number}` }));
const founding = { id: "a", from: 0 };
const base = { ...mapOf({}), version: 5, members, nextMember: 3, voters: [{ numbers: [1] }], lives: [founding] };
const restarted = { version: 20, lives: [founding, { id: "b", from: 5 }] };

test.each([
  ["both have the same map", {}, {}, "s1"],
  ["the first is an older copy", {}, { version: 6 }, "s2"],
  ["the second is an older copy", restarted, {}, "s1"],
  ["refused starts have raised the version of an older copy", restarted, { version: 6 }, "s2"],
  ["the first has a later generation", { ...restarted, generation: 2 }, { version: 30 }, "s1"],
  ["the second was removed", { members: members.slice(0, 1) }, restarted, "s1"],
])("a restore uses the latest map if %s", (_, first, second, expected) => {
  const stored = [first, second].map((changes, index) => ({ diskId: `s${index + 1}`, map: { ...base, ...changes } }));
  expect(latestOf(stored)?.diskId).toBe(expected);
});
