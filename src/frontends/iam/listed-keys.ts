/** The S3 keys as a gateway knows them, but without their secrets, for commands that ask the authorizer. */

import type { Client } from "../../client/client.ts";
import { OPEN_USERS_AUTHOR } from "../../core/cluster/user-authors.ts";
import type { Runtime } from "../../core/ports.ts";
import { AccessKeys, type KnownKey } from "./access-keys.ts";
import { S3Keys } from "./keys/s3-keys.ts";

/** `signers` leaves out the account with which gateways act for users. @throws QdfsError ACCESS_DENIED: not an admin */
export async function listedKeys(client: Client, runtime: Runtime): Promise<{ keys: AccessKeys; signers: readonly KnownKey[] }> {
  const s3Keys = new S3Keys(client, runtime);
  const [isSecure, listed] = await Promise.all([s3Keys.canLimit(), s3Keys.list()]);
  const all: Omit<KnownKey, "secret">[] = isSecure
    ? listed.map(({ name, accessKey, policies = false, objectsOnly, ...rights }) => ({
        name,
        accessKey,
        owner: name,
        objectsOnly,
        rights: { ...rights, policies },
      }))
    : [
        ...listed.map(({ accessKey, isOfGateway, objectsOnly }) => ({ name: accessKey, accessKey, isOfGateway, objectsOnly })),
        OPEN_USERS_AUTHOR,
      ];
  const byAccessKey = new Map(all.map((key) => [key.accessKey, { ...key, secret: new Map() }]));
  const keys = new AccessKeys(async () => byAccessKey, byAccessKey, runtime.clock);
  return { keys, signers: all.flatMap(({ accessKey }) => keys.get(accessKey) ?? []) };
}
