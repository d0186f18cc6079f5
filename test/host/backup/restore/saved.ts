/** Builds the settings, users and keys of a backup without a store. */
import { seededRandom } from "../../../../src/adapters/runtime/seeded-random.ts";
import { type Change, inOrder } from "../../../../src/frontends/iam/users/changes.ts";
import { exportFile } from "../../../../src/frontends/iam/users/export-file.ts";
import { NO_USERS, type Users } from "../../../../src/frontends/iam/users/model.ts";
import type { SavedKey, SavedSettings } from "../../../../src/host/backup/settings/saved-settings.ts";

export const NOW_MS = 1_000;
export const CONTEXT = { nowMs: NOW_MS, random: seededRandom(1), isS3Key: () => false };
export const KEY: SavedKey = {
  name: "app",
  accessKey: "key-of-app",
  secretKey: "secret-of-app",
  role: "writer",
  prefixes: ["/"],
  untilMs: 0,
  policies: true,
  signatureV2: true,
};

export function usersWith(...changes: readonly Change[]): Users {
  return inOrder(...changes)(NO_USERS, CONTEXT);
}

/** `extras` are the further fields that a backup stores beside the users. */
export function settingsWith({ users = NO_USERS, extras = {}, ...fields } = {}): SavedSettings {
  const exported = { ...JSON.parse(Buffer.from(exportFile(users)).toString()), ...extras };
  return { isSecure: false, isEncrypted: false, rootKeys: [], keys: [], buckets: [], users: exported, ...fields };
}

export function statement(Effect: string, resource: string, fields = {}) {
  return { Effect, Action: "s3:GetObject", Resource: `arn:aws:s3:::${resource}`, ...fields };
}

export function policyText(Statement: readonly object[]): string {
  return JSON.stringify({ Version: "2012-10-17", Statement });
}

/** The bucket "docs", with a policy whose statements name "anna" by default. */
export function bucketWith(statements: readonly object[], authorKind = "root") {
  const text = policyText(statements.map((one) => ({ Principal: { AWS: "anna" }, ...one })));
  return { name: "docs", settings: {}, policy: { text, author: { kind: authorKind, accessKey: "gone" }, newestUserMs: 0 } };
}
