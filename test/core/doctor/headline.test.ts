/** What people read first: one sentence, and one finding for each cause. */
import { describe, expect, test } from "bun:test";
import { USERS } from "../../../src/core/base/register-name.ts";
import { partitionOf } from "../../../src/core/cluster/map/map.ts";
import { byCause } from "../../../src/core/doctor/causes.ts";
import { diagnose } from "../../../src/core/doctor/diagnose.ts";
import { headline, observedHeadline } from "../../../src/core/doctor/headline.ts";
import { answering } from "../../../src/core/doctor/observations.ts";
import { Standing } from "../../../src/core/wire/generated/messages.ts";
import { statusOf } from "../../../src/frontends/console/cluster/status.ts";
import { mapOf, observationsOf, type World } from "./fakes.ts";

function said(world: World): readonly [string, string] {
  const observations = observationsOf(world);
  const { severity, sentence } = headline(observations.map, answering(observations), observations.status, observations);
  return [severity, sentence];
}

describe("the sentence about a cluster", () => {
  test("says first whether files can be read and written, then what is wrong", () => {
    expect(said({})).toEqual(["note", "All files can be read and written."]);
    expect(said({ dead: [3] })).toEqual(["warning", "All files can be read and written, but dn-3 does not answer."]);
    expect(said({ full: [3] })).toEqual(["warning", "All files can be read and written, but dn-3 is full."]);
    expect(said({ headless: true })).toEqual([
      "warning",
      "All files can be read and written, but not listed: no SuperNode answers.",
    ]);
  });

  test("does not call files usable if `qdfs server` cannot open its S3 port", () => {
    const observations = observationsOf({ headless: true, dead: [3] });
    const map = { ...observations.map, launch: { listed: true, unit: "" } };
    expect(headline(map, answering(observations), undefined).sentence).toBe(
      "No SuperNode answers, and dn-3 does not answer. Files cannot be listed, and S3 cannot start.",
    );
  });

  test("does not say that all files can be read if one has no copy, or may have none", () => {
    const files = { checked: 1, isAll: true, thin: [{ path: "/big", copies: 0, n: 3, lacking: [] }], sameNames: [] };
    expect(said({ files })).toEqual(["critical", "1 file cannot be read: chunks are damaged, missing or unreadable."]);
    const observations = observationsOf({});
    const status = observations.status && {
      ...observations.status,
      raised: [{ node: 1, alarm: { kind: "corrupt", count: 1, words: [] } }],
    };
    expect(headline(observations.map, answering(observations), status).sentence).toBe(
      "Some copies are damaged, missing or unreadable, and not repaired yet.",
    );
  });

  test("counts the files that cannot be used", () => {
    expect(said({ nodes: 5, dead: [2, 3] })).toEqual([
      "critical",
      expect.stringMatching(
        /^At least 20 of 50 files cannot be read or written: dn-2 and dn-3 do not answer. S3 clients can lose up to all files: listings fail/,
      ),
    ]);
    expect(said({ nodes: 5, dead: [2, 3], headless: true })).toEqual([
      "critical",
      expect.stringMatching(/^At least 40% of the files cannot be read or written: dn-2 and dn-3 do not answer./),
    ]);
    expect(said({ nodes: 3, full: [1, 2] })).toEqual(["critical", "30 of 30 files cannot be written: dn-1 and dn-2 are full."]);
  });

  test("tells reads from writes, and says when users cannot sign in", () => {
    expect(said({ nodes: 4, n: 4, w: 3, dead: [1, 2] })[1]).toBe(
      "40 of 40 files cannot be written: dn-1 and dn-2 do not answer.",
    );
    expect(said({ nodes: 6, n: 4, w: 3, dead: [1, 2, 3] })[1]).toMatch(
      /^At least 40 of 60 files cannot be written: .* At least 20 of 60 files cannot be read\./,
    );
    const map = mapOf({ nodes: 5 });
    const [home, second] = map.partitions[partitionOf(map, USERS)].sets[0].nodes;
    const others = [1, 2, 3, 4, 5].filter((node) => !map.partitions[partitionOf(map, USERS)].sets[0].nodes.includes(node));
    expect(said({ nodes: 5, dead: [home, second] })[1]).toEndWith("Users cannot sign in.");
    expect(said({ nodes: 5, dead: others })[1]).toEndWith("on these disks.");
  });

  test("names a DataNode that was declared dead only while files cannot be used without it", () => {
    const declared = (world: World) => {
      const { map, ...observations } = observationsOf({ dead: [3], ...world });
      const nodes = map.nodes.map((node) => (node.number === 3 ? { ...node, standing: Standing.DEAD } : node));
      return headline({ ...map, nodes }, answering({ map, ...observations }), observations.status).sentence;
    };
    expect(declared({ w: 3, r: 1 })).toBe("At least 30 of 40 files cannot be written: dn-3 is dead and not replaced yet.");
    expect(declared({})).toBe("All files can be read and written, but some have fewer than 3 copies until they are copied.");
  });

  test("says what a new cluster waits for", () => {
    expect(said({ partitions: [] })).toEqual(["warning", "This cluster is starting."]);
  });
});

describe("findings for people", () => {
  test("name a dead DataNode once, with all that follows from it and each command once", () => {
    const [first, ...others] = byCause(diagnose(observationsOf({ dead: [2] })));
    expect(first).toMatchObject({
      kind: "node-down",
      severity: "warning",
      what: "dn-2 does not answer: down, no heartbeat for 9 s",
      examples: [
        "some copies of 3 partitions (30 files) are unavailable: dn-2 does not answer",
        "one more failure could make files unavailable, or lose them",
      ],
      fix: [
        "qdfs datanode --host h2 --port 72 --data DIR --existing --supernode s:7000   # starts dn-2 again; add any other flags that it had",
        "qdfs ls -r --node dn-2   # names the files that should have a copy there",
        "qdfs remove --dead dn-2   # only if it never comes back",
      ],
    });
    expect(others).toEqual([]);
  });

  test("are as severe as the worst consequence", () => {
    expect(byCause(diagnose(observationsOf({ nodes: 3, dead: [1, 3] })))[0]).toMatchObject({ severity: "critical", count: 2 });
  });
});

describe("the first line agrees with the findings below it", () => {
  const raisedBy = (kind: string) => ({ status: { raised: [{ node: 1, alarm: { kind, count: 1, words: ["…"] } }] } });
  const inodes = Object.fromEntries([1, 2, 3, 4].map((node) => [node, { lacksInodes: true }]));
  test.each([
    ["an unreadable database", observationsOf(raisedBy("unreadable"))],
    ["a missing log", observationsOf(raisedBy("missing-log"))],
    ["a salvage that nobody has confirmed", observationsOf(raisedBy("restored"))],
    ["read errors in files that were not compared", { ...observationsOf(raisedBy("read-error")), files: undefined }],
    ["a damaged record that only an alarm names", { ...observationsOf(), damagedRecords: ["/a"] }],
    ["a lost old version", { ...observationsOf(), lost: [{ path: "/a", version: 1, isCurrent: false }] }],
    ["disks without inodes", observationsOf({ statuses: inodes })],
  ])("with %s", (_, observations) => {
    const { sentence } = observedHeadline(observations);
    expect(sentence).not.toContain("All files can be read and written");
    expect(statusOf(observations).headline.sentence).toBe(sentence);
  });

  test("one disk of four without inodes stops no write", () => {
    expect(said({ statuses: { 1: { lacksInodes: true } } })[1]).toBe("All files can be read and written.");
  });

  test("it counts the files of all findings", () => {
    const files = { checked: 2, isAll: true, thin: [{ path: "/a", copies: 0, n: 3, lacking: [] }], sameNames: [] };
    const lost = ["/a", "/b"].map((path) => ({ path, version: 1, isCurrent: true }));
    expect(observedHeadline({ ...observationsOf({ files }), lost }).sentence).toStartWith("2 files cannot be read");
  });
});
