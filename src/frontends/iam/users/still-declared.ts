/** Tells whoever revokes a user or a service account that a provisioning file still declares it. */
import type { Client } from "../../../client/client.ts";
import { isOperatingFailure, messageOf } from "../../../core/base/errors.ts";
import {
  claimOf,
  type ProvisionRecord,
  provisionRegister,
  RECORD_TIMEOUT_MS,
  standingOf,
} from "../../buckets/provision-record.ts";
import type { Users } from "./model.ts";

const KINDS = [
  { list: "users", kind: "users", noun: "user" },
  { list: "serviceAccounts", kind: "service-accounts", noun: "service account" },
] as const;

export interface StoredChange {
  readonly before: Users;
  readonly after: Users;
}

interface Revoked {
  readonly kind: string;
  readonly noun: string;
  readonly name: string;
  /** The field of a provisioning file that says the same, and its new value. */
  readonly field: "absent" | "enabled" | "secret-key";
  readonly value: boolean | string;
}

/** Returns a warning for each revocation that a file would undo. The change is stored already, so a failure is a warning too. */
export async function stillDeclared(client: Client, change: StoredChange): Promise<readonly string[]> {
  const revoked = revokedBy(change);
  if (revoked.length === 0) return [];
  try {
    const record = (await provisionRegister(client).read(RECORD_TIMEOUT_MS))?.value;
    return record === undefined ? [] : revoked.flatMap((one) => warningAbout(record, one) ?? []);
  } catch (error) {
    if (!isOperatingFailure(error)) throw error;
    return [`it is not known whether a provisioning file still declares this key: ${messageOf(error)}`];
  }
}

function revokedBy({ before, after }: StoredChange): readonly Revoked[] {
  const revoked: Revoked[] = [];
  for (const { list, kind, noun } of KINDS)
    for (const [name, old] of before[list]) {
      const current = after[list].get(name);
      if (current === undefined) revoked.push({ kind, noun, name, field: "absent", value: true });
      else if (old.secretKey !== current.secretKey)
        revoked.push({ kind, noun, name, field: "secret-key", value: current.secretKey });
      else if (old.isEnabled && !current.isEnabled) revoked.push({ kind, noun, name, field: "enabled", value: false });
    }
  return revoked;
}

function warningAbout(record: ProvisionRecord, { kind, noun, name, field, value }: Revoked): string | undefined {
  const isLatest = (key: string, wanted: unknown): boolean =>
    standingOf(record, claimOf(record, kind, name, key, wanted)) === "latest";
  const [ofEntry, ofField] = ["absent", field].map((key) => fileStating(record, kind, name, key));
  if (ofEntry === undefined || !isLatest("absent", false) || (ofField !== undefined && isLatest(field, value))) return undefined;
  const [declares, entry] = [`the provisioning file ${ofField ?? ofEntry} still declares`, `the ${noun} ${name}`];
  const command = "so `qdfs provision FILE` would";
  if (field === "absent") return `${declares} ${entry}, ${command} create it again. Write absent = true in its table`;
  if (field === "secret-key")
    return ofField && `${declares} an old secret key of ${entry}, ${command} make it valid again. Give the file the new one`;
  const effect = ofField ? `${command} enable it again` : "so a new store with that file would accept its key";
  return `${declares} ${entry}, ${effect}. Write enabled = false in its table`;
}

function fileStating(
  { file, entries, files = [] }: ProvisionRecord,
  kind: string,
  name: string,
  field: string,
): string | undefined {
  return [{ path: file, stated: entries }, ...files].find(({ stated }) =>
    stated.some((entry) => entry[0] === kind && entry[1] === name && entry[2].includes(field)),
  )?.path;
}
