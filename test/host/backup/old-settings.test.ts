/** The settings of buckets in the forms that old stores and backups have. */
import { expect, test } from "bun:test";
import { decodeSettings, defaultSettings, encodeSettings } from "../../../src/core/bucket-settings/settings.ts";
import { parseSavedSettings, settingsOf } from "../../../src/host/backup/settings/saved-settings.ts";

const RULE = { origins: ["*"], methods: ["GET"], headers: [], exposed: [] };
const RETIRED = { hasDeny: true, quotaCountsDeleted: true };

test("old settings keep their meaning, and are stored again in the plain form", () => {
  const old = {
    ...defaultSettings(0),
    ...RETIRED,
    createdAtMs: [7],
    cors: [RULE, "blocksCustomerKeys"],
    copyOf: "(being deleted)",
    deletingSinceMs: 9,
  };
  const stored = encodeSettings(decodeSettings(Buffer.from(JSON.stringify(old))));
  expect(JSON.parse(String(stored))).toEqual({
    ...defaultSettings(7),
    cors: [RULE],
    blocksCustomerKeys: true,
    deletingSinceMs: 9,
  });
});

test("an old backup keeps its block of SSE-C, and its retired settings do not stop a restore", () => {
  const buckets = ["blocked", "open"].map((name) => ({ name, settings: { quotaBytes: 5, ...RETIRED } }));
  const users = { blocksCustomerKeys: ["blocked"] };
  const saved = parseSavedSettings({ isSecure: false, isEncrypted: false, rootKeys: [], keys: [], users, buckets });
  expect(saved.buckets.map(settingsOf).map(({ quotaBytes, blocksCustomerKeys }) => [quotaBytes, blocksCustomerKeys])).toEqual([
    [5, true],
    [5, undefined],
  ]);
});
