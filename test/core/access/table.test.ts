/** Who may ask a server for what. */
import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { CONTROL_CALLS, callRefusalOf } from "../../../src/core/access/control-calls.ts";
import { checkChunk, covers, kindOf, refusalOf } from "../../../src/core/access/table.ts";
import type { AccessRole } from "../../../src/core/base/ids.ts";
import { multipartName } from "../../../src/core/base/register-name.ts";
import type { Caller } from "../../../src/core/ports.ts";
import { CALL_NAMES, type CallName, methodOf } from "../../../src/core/wire/calls.ts";
import type { Mutate, RequestBody } from "../../../src/core/wire/generated/messages.ts";
import { RPCS } from "../../../src/core/wire/generated/rpcs.ts";
import { root } from "../../../src/tools/protos.ts";
import { ANYONE } from "../../client/fakes.ts";

const ROLES = ["reader", "writer", "admin", "gateway", "datanode", "supernode", "newcomer"] as const;
/** All but those who may only join. */
const KNOWN = ROLES.slice(0, -1);
const BALLOT = { configuration: 1, counter: 9, node: 1 };
const NONE = new Uint8Array(0);
const NOW_MS = 1_000;
const CLOCK = { monotonicMs: () => 0, wallMs: () => NOW_MS };

function caller(role: AccessRole, prefixes = ["/"]): Caller {
  return { address: "10.0.0.9", node: 0, grant: { name: "alice", role, prefixes } };
}

const CHANGE = { writtenAtMs: 0, by: "" };

function removal(path: string, attempt = 1): { readonly mutate: Mutate } {
  const operation = { stamp: 1, random: "00" };
  return { mutate: { path, operation, attempt, budgetMs: 1, ack: 0, remove: CHANGE } };
}

function refusal(request: RequestBody, from: Caller): string | undefined {
  const kind = kindOf(request);
  return kind && refusalOf(kind, request, from, CLOCK)?.code;
}

function whoMay(request: RequestBody): readonly AccessRole[] {
  return ROLES.filter((role) => refusal(request, caller(role)) === undefined);
}

describe("a session", () => {
  const read: RequestBody = { read: { path: "/a", want: 0, version: 0 } };

  test("answers everything in an open cluster", () => {
    expect(refusal({ rescan: { of: [] } }, ANYONE)).toBeUndefined();
  });

  test("lets a writer share chunks only if it has access to both files", () => {
    const share = { path: multipartName("/b/copy", "00112233445566aa"), from: "/a/source", extents: [], sizeBytes: 0 };
    expect(whoMay({ share })).toEqual(["writer", "admin"]);
    const refusals = [["/a"], ["/b"], ["/a", "/b"]].map((prefixes) => refusal({ share }, caller("writer", prefixes)));
    expect(refusals).toEqual(["ACCESS_DENIED", "ACCESS_DENIED", undefined]);
  });

  test("lets everybody read, and writers write", () => {
    expect(whoMay(read)).toEqual(KNOWN);
    expect(whoMay(removal("/a"))).toEqual(["writer", "admin"]);
  });

  test("lets editors change files, but no settings", () => {
    const files = ["/a/b", "/a/", "upload 0123456789abcdef /a/b", multipartName("/a/b", "00112233445566aa")];
    const settings = ["bucket /a", "policy /a", "mirror /a", "left-out /a", "webhook primary", "users"];
    expect([...files, ...settings].filter((name) => refusal(removal(name), caller("editor")) === undefined)).toEqual(files);
    const callsOf = (role: AccessRole) => CALL_NAMES.filter((call) => callRefusalOf(call, caller(role)) === undefined);
    expect(callsOf("editor")).toEqual(callsOf("writer").filter((call) => call !== "requireEncryption"));
  });

  test("lets editors delete nothing permanently, except to take back a write or to end a move", () => {
    const { mutate } = removal("/a");
    const discard = { version: 1, random: "" };
    const changes = [
      { remove: null, discard },
      { remove: { ...mutate.remove, noTrash: true } },
      { remove: null, discard: { ...discard, takesBack: true } },
      { remove: { ...mutate.remove, noTrash: true, moved: {} } },
    ];
    const refusals = (role: AccessRole) => changes.map((change) => refusal({ mutate: { ...mutate, ...change } }, caller(role)));
    expect(refusals("editor")).toEqual(["ACCESS_DENIED", "ACCESS_DENIED", undefined, undefined]);
    expect(refusals("writer")).toEqual([undefined, undefined, undefined, undefined]);
  });

  test("lets gateways remember what webhooks know, and write nothing else", () => {
    for (const register of ["webhook primary", "webhook primary:kafka"])
      expect(whoMay(removal(register))).toEqual(["writer", "admin", "gateway"]);
    const gateway = caller("gateway", ["/photos"]);
    const read = (path: string): RequestBody => ({ read: { path, want: 0, version: 0 } });
    const allowed = [removal("webhook primary"), read("webhook primary"), removal("/photos/a"), read("/other")];
    expect(allowed.map((request) => refusal(request, gateway))).toEqual([undefined, undefined, "ACCESS_DENIED", "ACCESS_DENIED"]);
    expect(refusal(removal("webhook primary"), caller("writer", ["/photos"]))).toBe("ACCESS_DENIED");
  });

  test("lets readers settle files, but not fill the disk with files that do not exist", () => {
    const settle = { path: "/a", budgetMs: 1 };
    expect(whoMay({ settle })).toEqual(KNOWN);
    expect(whoMay({ settle: { ...settle, anew: true } })).toEqual(["writer", "admin", "datanode", "supernode"]);
  });

  test("lets writers release the chunks of failed uploads, in their own directories", () => {
    const release = { path: "/a", uploads: [], afterMs: 0 };
    expect(whoMay({ release })).toEqual(["writer", "admin", "datanode"]);
    expect(refusal({ release }, caller("writer", ["/photos"]))).toBe("ACCESS_DENIED");
  });

  test("takes ballots from DataNodes only, and maps from servers only", () => {
    const accept = { path: "/a", ballot: BALLOT, head: NONE, content: NONE, random: "", inline: false };
    expect(whoMay({ accept })).toEqual(["datanode"]);
    expect(whoMay({ prepare: { path: "/a", ballot: BALLOT } })).toEqual(["datanode"]);
    expect(whoMay({ map: { generation: 1, version: 1, map: new Uint8Array(9) } })).toEqual(["datanode", "supernode"]);
  });

  test("confirms chunks for everybody, but only DataNodes add owners to them", () => {
    const confirm = { path: "/a", upload: "0123456789abcdef", indexes: [], configurations: [] };
    expect(whoMay({ confirm })).toEqual(KNOWN);
    expect(whoMay({ confirm: { ...confirm, from: "/b" } })).toEqual(["datanode"]);
  });

  test("does not say that nothing was done if an earlier attempt may have been carried out", () => {
    expect(refusal(removal("/a"), caller("reader"))).toBe("ACCESS_DENIED");
    expect(refusal(removal("/a", 2), caller("reader"))).toBe("OUTCOME_UNKNOWN");
  });

  test("that is open when the caller's token expires answers nothing any more", () => {
    const until = (untilMs: number): Caller => {
      const { grant, ...others } = caller("writer");
      return { ...others, grant: grant && { ...grant, untilMs } };
    };
    expect([0, NOW_MS, NOW_MS - 1].map((untilMs) => refusal(read, until(untilMs)))).toEqual([
      undefined,
      undefined,
      "ACCESS_DENIED",
    ]);
    expect(refusal(removal("/a", 2), until(NOW_MS - 1))).toBe("OUTCOME_UNKNOWN");
  });

  test("refuses files outside the caller's directories, also as the source of a copy", () => {
    const alice = caller("writer", ["/photos"]);
    expect(refusal(removal("/photos/a"), alice)).toBeUndefined();
    expect(refusal(removal("/photoshop"), alice)).toBe("ACCESS_DENIED");
    const copy = { from: "/secret", version: 1, random: "00", ...CHANGE };
    expect(refusal({ mutate: { ...removal("/photos/a").mutate, remove: null, copy } }, alice)).toBe("ACCESS_DENIED");
  });

  test("refuses a claim that names a directory outside the caller's, because others would finish that move", () => {
    const alice = caller("writer", ["/photos"]);
    const refusals = (claim: object) =>
      [{ claim: { claim } }, { put: { version: { claim } } }, { copy: { from: "/photos/b/", move: { arriving: claim } } }].map(
        (change) => refusal({ mutate: { ...removal("/photos/a/").mutate, remove: null, ...change } }, alice),
      );
    expect(refusals({ to: "/photos/b/" })).toEqual([undefined, undefined, undefined]);
    for (const claim of [{ to: "/secret/" }, { from: "/secret/" }])
      expect(refusals(claim)).toEqual(Array(3).fill("ACCESS_DENIED"));
  });
});

test("nobody but a DataNode reads the access keys from when the cluster was open", () => {
  expect(whoMay({ read: { path: "access keys", want: 0, version: 0 } })).toEqual(["datanode", "supernode"]);
});

test("a grant for a directory covers everything that belongs to it", () => {
  const { grant } = caller("writer", ["/photos"]);
  const covered = ["/photos", "/photos/", "/photos/a/b", "bucket /photos", "version /photos/a 0000000001"];
  const others = ["/", "/photo", "/photos2", "bucket /photos2", "upload 0123456789abcdef /other"];
  expect([...covered, ...others].filter((name) => grant && covers(grant, name))).toEqual(covered);
});

test("people are told which token they need", () => {
  const refused = (call: CallName, role: AccessRole) => callRefusalOf(call, caller(role))?.message;
  expect(refused("backup", "writer")).toEndWith(
    "may not do this. An administrator makes a token that allows it: qdfs token create --role admin",
  );
  expect(refusalOf("mutate", removal("/a"), caller("reader"), CLOCK)?.message).toEndWith("qdfs token create --role writer");
  expect(refused("getMap", "newcomer")).toContain("is for `qdfs datanode`, and for nothing else. Log in with a token");
  expect(refused("follow", "admin")).toBe("alice is an admin, and may not do this (Member/Follow)");
});

test("only gateways and admins may ask for signing keys", () => {
  expect(ROLES.filter((role) => callRefusalOf("signingKeys", caller(role)) === undefined)).toEqual(["admin", "gateway"]);
});

test("a chunk is stored by writers of its file, and read by readers of any file that owns it", () => {
  expect(() => checkChunk("store", ["/a"], caller("reader"))).toThrow("may not do this");
  expect(() => checkChunk("read", ["/a", "/b/c"], caller("reader", ["/b"]))).not.toThrow();
  expect(() => checkChunk("read", ["/a"], caller("reader", ["/b"]))).toThrow("no access");
});

test("every control call has a row in the table", () => {
  const protos = ["cluster", "maintenance"].map((name) => readFileSync(`proto/qdfs/v1/${name}.proto`, "utf8")).join("\n");
  const calls = [...protos.matchAll(/^service (\w+) {(.*?)^}/gms)].flatMap(([, service, methods = ""]) =>
    [...methods.matchAll(/^ +rpc (\w+)/gm)].map(([, method]) => `${service}/${method}`),
  );
  expect(calls).toContain("SuperNode/Join");
  expect(CALL_NAMES.map(methodOf)).toEqual(calls);
  expect(CALL_NAMES.filter((call) => ROLES.every((role) => callRefusalOf(call, caller(role)) !== undefined))).toEqual([]);
});

test("every control call that answers with a map has it checked", () => {
  const hasMap = (call: CallName) => root.lookupType(RPCS[call].answer).fieldsArray.some(({ type }) => type === "ClusterMap");
  expect(CALL_NAMES.filter(hasMap)).toContain("getMap");
  expect(CALL_NAMES.filter((call) => hasMap(call) && CONTROL_CALLS[call].mapIn === undefined)).toEqual([]);
});
