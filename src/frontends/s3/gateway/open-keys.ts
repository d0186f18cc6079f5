/** The access keys that a gateway of an open cluster accepts. The first gateway generates a key. */

import type { Client } from "../../../client/client.ts";
import { assert } from "../../../core/base/errors.ts";
import { OPEN_USERS_AUTHOR } from "../../../core/cluster/user-authors.ts";
import type { Runtime } from "../../../core/ports.ts";
import { AccessKeys, type KnownKey } from "../../iam/access-keys.ts";
import { type AccessKey, changeOpenKeys, drawKey, isSameKey, type OpenKey, readOpenKeys } from "../../iam/keys/open-keys.ts";

export interface OpenKeys {
  readonly keys: AccessKeys;
  /** The key to show to the user: the one that was given, or else the newest. */
  readonly newest: AccessKey;
}

/**
 * * added: a standalone gateway adds the key to the existing ones. A later start never revokes it.
 * * replacing: the command that runs the cluster stores its root key, which revokes all earlier root keys.
 */
export type KeyUse = "added" | "replacing";

/** Loads the keys of an open cluster, and stores `given`, an access key that clients already use, if there is one. */
export async function openKeys(
  client: Client,
  { clock, random }: Runtime,
  given: AccessKey | undefined,
  use: KeyUse = "added",
): Promise<OpenKeys> {
  const keys = await changeOpenKeys(client, (stored) =>
    given === undefined ? (stored ?? [drawKey(random)]) : withKey(stored ?? [], given, use),
  );
  const shown = given ?? keys.at(-1);
  assert(shown !== undefined, "the first gateway has generated an access key");
  const again = async (timeoutMs: number) => known((await readOpenKeys(client, timeoutMs)) ?? keys);
  const newest = { accessKey: shown.accessKey, secretKey: shown.secretKey };
  return { keys: new AccessKeys(again, known(keys), clock), newest };
}

function withKey(keys: readonly OpenKey[], given: AccessKey, use: KeyUse): readonly OpenKey[] {
  const others = keys.filter((key) => key.accessKey !== given.accessKey);
  if (use === "replacing") return [...others.filter(({ isAdded }) => isAdded), given];
  return keys.some((key) => isSameKey(key, given)) ? keys : [...others, { ...given, isAdded: true }];
}

/** An open cluster has no accounts, so a key without a secret stands in for the account of the users. */
function known(keys: readonly OpenKey[]): ReadonlyMap<string, KnownKey> {
  const stored = keys.map(({ accessKey, secretKey, name, objectsOnly }): KnownKey => {
    return { accessKey, name: accessKey, secret: secretKey, isOfGateway: name === undefined, objectsOnly };
  });
  return new Map([...stored, { ...OPEN_USERS_AUTHOR, secret: new Map() }].map((key) => [key.accessKey, key]));
}
