/** What a secure `qdfs up` does about S3 users when it starts. */
import { codeOf, messageOf } from "../../base/errors.ts";
import { formatMany, isLoopback, parseAddress } from "../../base/units.ts";
import { ensureUsersAccount, readSnapshot, usersAccountKey } from "../../buckets/users/account.ts";
import { UserAdministration } from "../../buckets/users/administration.ts";
import type { Client } from "../../client/connect.ts";
import type { Runtime } from "../../ports.ts";

/**
 * Creates the account `s3-users`, because a gateway cannot, and the root key must be able to add the first user through it.
 *
 * At the first secure start, users from the open time are adopted without confirmation. The servers of `qdfs up` listen only on
 * loopback, even with --host. From another machine, only managers could change the register, as they can in the secure cluster.
 */
export async function prepareUsers(client: Client, runtime: Runtime, notice: (text: string) => void): Promise<void> {
  const isFirstStart = (await usersAccountKey(client)) === undefined;
  await ensureUsersAccount(client, runtime);
  try {
    const { unadopted } = await readSnapshot(client, runtime);
    if (unadopted === undefined) return;
    const isLocal = [...client.map.supernodes, ...client.map.nodes.map(({ grpc }) => grpc)].every((address) =>
      isLoopback(parseAddress(address).host),
    );
    if (!isFirstStart || !isLocal || unadopted.origin !== "open")
      return notice("the S3 users date from before the cluster got its current keys. Review and keep them: qdfs user adopt");
    const { added, leftOut } = await new UserAdministration(client, runtime).adopt(unadopted.fingerprint);
    notice(`the secure cluster has adopted ${formatMany(added.users, "S3 user")}, with groups, policies and service accounts`);
    for (const reason of leftOut) notice(`left out ${reason}`);
  } catch (error) {
    if (codeOf(error) === undefined) throw error;
    notice(`the S3 users could not be checked: ${messageOf(error)}. Run: qdfs user adopt`);
  }
}
