import { expect, test } from "bun:test";
import { decodeSettings, defaultSettings, encodeSettings } from "../../../src/core/bucket-settings/settings.ts";
import { formatSavedSettings, parseSavedSettings } from "../../../src/host/backup/settings/saved-settings.ts";

const RULE = { origins: ["*"], methods: ["GET"], headers: [], exposed: [] };
const FLAGS = { blocksCustomerKeys: true, isPublicByMinioVariable: true };

test.each([
  [false, []],
  [true, ["blocksCustomerKeys"]],
])("with SSE-C possible (%p), stored settings have only the fields %j that 0.9.0 does not know", (takesCustomerKeys, fields) => {
  const settings = { ...defaultSettings(1), cors: [RULE], ...FLAGS };
  const { bytes } = encodeSettings(settings, { takesCustomerKeys });
  expect(Object.keys(JSON.parse(String(bytes))).filter((name) => name in FLAGS)).toEqual(fields);
  expect(decodeSettings(bytes)).toEqual(settings);
});

test("a backup keeps a block of SSE-C, but not among the settings of its bucket", () => {
  const buckets = [
    { name: "blocked", settings: { strict: true, blocksCustomerKeys: true } },
    { name: "open", settings: { strict: true } },
  ];
  const stored = formatSavedSettings({ isSecure: false, isEncrypted: false, rootKeys: [], keys: [], users: {}, buckets });
  expect(stored.buckets.map(({ settings }) => settings)).toEqual([{ strict: true }, { strict: true }]);
  expect(parseSavedSettings(stored).buckets).toEqual(buckets);
});
