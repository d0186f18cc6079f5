/** Chooses the S3 key under whose name a command stores a bucket policy, because a policy grants with the rights of a key. */
import { ignoreFailure, QdfsError } from "../base/errors.ts";
import { S3Keys } from "../buckets/s3-keys.ts";
import type { Client } from "../client/connect.ts";
import { ROOT_ACCOUNT, USERS_ACCOUNT } from "../cluster/accounts.ts";
import { OPEN_USERS_AUTHOR } from "../cluster/user-authors.ts";
import type { Runtime } from "../ports.ts";
import type { PolicyAuthor } from "../s3/import/settings.ts";
import { newToken } from "./locations/new-token.ts";

/** If the command is killed before it revokes its gateway token, the token expires after this time. */
const TOKEN_MS = 30 * 24 * 3_600_000;

interface Cluster {
  readonly client: Client;
  /** The addresses that the client used to connect. */
  readonly addresses: readonly string[];
  readonly runtime: Runtime;
}

/**
 * The author is the key of `qdfs up`, or else any key that may change all policies. Only a gateway can act as a key of a secure
 * cluster, so an administrator gets a gateway's token for the time of `work`.
 * @throws QdfsError ACCESS_DENIED: the client is not an admin; WRONG_STATE: there is no such key
 */
export async function withPolicyAuthor<Result>(
  { client, addresses, runtime }: Cluster,
  work: (author: PolicyAuthor) => Promise<Result>,
): Promise<Result> {
  const s3Keys = new S3Keys(client, runtime);
  const keys = await s3Keys.list();
  if (!(await s3Keys.canLimit())) {
    const accessKey = keys.findLast(({ isOfGateway }) => isOfGateway)?.accessKey;
    return await work({ client, caller: accessKey === undefined ? OPEN_USERS_AUTHOR : { name: accessKey, accessKey } });
  }
  const able = keys.filter(
    (key) => key.policies && key.untilMs === 0 && key.prefixes.includes("/") && key.name !== USERS_ACCOUNT,
  );
  const caller = able.find(({ name }) => name === ROOT_ACCOUNT) ?? able[0];
  if (caller === undefined)
    throw new QdfsError("WRONG_STATE", "a policy must be stored by an S3 key that may change policies, and there is none", {
      hint: "create one: qdfs key create --role writer --policies",
    });
  const name = `import-${runtime.random.hex(8)}`;
  const untilMs = runtime.clock.wallMs() + TOKEN_MS;
  const { token } = await newToken(client, addresses, { name, role: "gateway", prefixes: ["/"], untilMs });
  try {
    const { connect } = await import("../client/connect.ts");
    const gateway = await connect({ addresses: [token], runtime });
    const asKey = gateway.onBehalfOf(caller.name);
    return await work({ client: asKey, caller }).finally(() => Promise.all([asKey.close(), gateway.close()]));
  } finally {
    await client.removeAccount(name).catch(ignoreFailure);
  }
}
