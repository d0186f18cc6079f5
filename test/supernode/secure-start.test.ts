/** Which keys a SuperNode starts with, for each state of its data directory. A join needs other servers, and is not covered. */
import { expect, test } from "bun:test";
import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { writeServerKeys } from "../../src/adapters/storage/files/server-keys.ts";
import { found } from "../../src/core/access/founding.ts";
import { codeOf } from "../../src/core/base/errors.ts";
import { SecurityMode } from "../../src/core/wire/generated/messages.ts";
import { keysAtStart, newSuperNodeKeys } from "../../src/supernode/secure-start.ts";
import { testMap } from "../client/fakes.ts";
import { temporaryDirs } from "../support/temporary-dirs.ts";

const newDir = temporaryDirs();
const founder = new FakeRuntime();
const KEYS = await newSuperNodeKeys("sn-2", founder.random);
const { security, accounts, recoveryKey } = found(KEYS, SecurityMode.SECURE, "127.0.0.1:1", founder);
const common = { supernodes: ["127.0.0.1:1"], members: [{ number: 2, address: "127.0.0.1:1", diskId: "disk" }] };
const MAPS = {
  none: undefined,
  open: testMap(common),
  reopened: testMap({ ...common, security: { ...security, mode: SecurityMode.OPEN }, accounts }),
  secure: testMap({ ...common, security, accounts }),
  "changing keys": testMap({ ...common, security: { ...security, former: KEYS.ca }, accounts }),
};

/** Starts with a directory that holds a map, as in "secure" or "secure backup", and files. Returns the outcome in words. */
async function outcomeOf(state, files, options) {
  const path = newDir();
  const dataDir = { path, identity: { diskId: "disk" }, file: (name) => join(path, name) };
  if (files.includes("old-keys.json")) {
    writeServerKeys(dataDir, KEYS);
    renameSync(dataDir.file("keys.json"), dataDir.file("old-keys.json"));
  }
  if (files.includes("keys.json")) writeServerKeys(dataDir, KEYS);
  if (files.includes("damaged")) writeFileSync(dataDir.file("keys.json"), "{");
  const stored = MAPS[state.replace(" backup", "")];
  const maps = { isBackup: state.endsWith(" backup"), load: () => stored };
  const runtime = new FakeRuntime();
  try {
    const start = await keysAtStart({ runtime, host: "127.0.0.1", timeoutMs: 1, ...options }, dataDir, maps, stored);
    const words = [
      `${start.name} with ${originOf(start)} keys`,
      accessIn(start.before, stored),
      start.former && "former keys",
      start.wasOpen && "was open",
      start.replacesKeys && "replaces",
      runtime.lines.some((line) => line.includes("--new-keys changes nothing")) && "warns",
    ];
    return words.filter(Boolean).join(", ");
  } catch (error) {
    return codeOf(error) ?? error;
  }
}

function originOf({ keys, kept }) {
  if (keys === undefined) return "no";
  if (keys === kept) return "kept";
  return keys.key === KEYS.key ? "recovered" : "new";
}

function accessIn(before, stored) {
  if (before === undefined) return "no access";
  if (before === stored) return "stored access";
  if (before.security.mode === SecurityMode.MIXED) return "mixed access";
  return before.security.former === KEYS.ca && before.accounts.every(({ former }) => former) ? "former access" : "other access";
}

const WILDCARD = { host: "0.0.0.0" };

test.each(
  [
    ["none", [], {}, "sn-1 with no keys, no access"],
    ["none", [], { becomeSecure: true, replaceKeys: true, ...WILDCARD }, "sn-1 with no keys, no access"],
    ["none", [], { secure: true }, "sn-1 with new keys, no access"],
    ["none", [], { secure: true, ...WILDCARD }, "BAD_USAGE"],
    ["none", [], { secure: true, recoverFrom: [] }, "sn-1 with no keys, no access"],
    ["none", [], { recoverFrom: [], ...WILDCARD }, "BAD_USAGE"],
    ["none", ["keys.json"], {}, "sn-1 with kept keys, no access"],
    ["none", ["keys.json"], { secure: true }, "sn-1 with kept keys, no access"],
    ["none", ["damaged"], { secure: true, ...WILDCARD }, "DATA_DIR_UNUSABLE"],
    ["open", [], { secure: true, replaceKeys: true, ...WILDCARD }, "sn-2 with no keys, mixed access, was open"],
    ["open", [], { becomeSecure: true }, "sn-2 with new keys, mixed access, was open"],
    ["open", [], { becomeSecure: true, ...WILDCARD }, "BAD_USAGE"],
    ["open", [], { becomeSecure: true, recoverFrom: [] }, "sn-2 with no keys, mixed access, was open"],
    ["reopened", ["keys.json"], { replaceKeys: true }, "sn-2 with no keys, mixed access, was open, warns"],
    ["reopened", ["keys.json"], { becomeSecure: true }, "sn-2 with kept keys, mixed access, was open"],
    ["secure", ["keys.json", "old-keys.json"], { becomeSecure: true, ...WILDCARD }, "sn-2 with kept keys, stored access"],
    ["secure", ["keys.json"], { replaceKeys: true }, "sn-2 with kept keys, stored access, warns"],
    ["secure", [], { secure: true }, "ACCESS_DENIED"],
    ["secure", [], { recoveryKey }, "sn-2 with recovered keys, stored access"],
    ["secure", [], { replaceKeys: true }, "sn-2 with new keys, no access, replaces"],
    ["secure", [], { replaceKeys: true, ...WILDCARD }, "BAD_USAGE"],
    ["secure", [], { replaceKeys: true, recoverFrom: [], recoveryKey }, "sn-2 with recovered keys, no access, replaces"],
    ["secure", ["old-keys.json"], { replaceKeys: true }, "sn-2 with new keys, former access, former keys, replaces"],
    ["changing keys", ["keys.json", "old-keys.json"], {}, "sn-2 with kept keys, stored access, former keys"],
    ["open backup", [], { secure: true, becomeSecure: true }, "sn-1 with no keys, stored access"],
    ["open backup", [], WILDCARD, "BAD_USAGE"],
    ["secure backup", [], { replaceKeys: true }, "ACCESS_DENIED"],
    ["secure backup", [], { recoveryKey }, "sn-1 with recovered keys, stored access"],
    ["secure backup", ["keys.json"], {}, "sn-1 with kept keys, stored access"],
  ].map(([state, files, options, outcome]) => ({ state, files, options, outcome, flags: Object.keys(options).join() })),
)(
  "a start with the map $state, the files $files and the options $flags gives: $outcome",
  async ({ state, files, options, outcome }) => {
    expect(await outcomeOf(state, files, options)).toBe(outcome);
  },
);
