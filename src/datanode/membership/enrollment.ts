/** A DataNode gets its name and its keys from a secure cluster, before it joins. */
import { newMemberKey, newTlsKey, pemOf, publicPartOf, type ServerKeys, signatureOf, textForTlsKey } from "../../access/keys.ts";
import { codeOf, messageOf, QdfsError } from "../../base/errors.ts";
import type { Runtime, SuperNodeApi } from "../../ports.ts";
import type { EnrollReply, EnrollRequest } from "../../wire/messages.ts";
import { patiently, type SuperNodes } from "./supernodes.ts";

/**
 * `supernodes` are asked with a token for newcomers. `isPatient`: wait until one answers.
 * @throws QdfsError NOT_ALLOWED, WRONG_CLUSTER, DISK_REFUSED: this member has keys
 */
export async function enroll(
  runtime: Runtime,
  supernodes: SuperNodes,
  { diskId, clusterId }: Pick<EnrollRequest, "diskId" | "clusterId">,
  isPatient: boolean,
): Promise<Omit<ServerKeys, "ca">> {
  const own = newMemberKey();
  const tls = newTlsKey();
  const tlsKey = publicPartOf(tls);
  const proof = signatureOf(textForTlsKey(tlsKey), own);
  const request: EnrollRequest = { key: publicPartOf(own), tlsKey, diskId, clusterId, proof };
  const ask = (supernode: SuperNodeApi): Promise<EnrollReply> => supernode.enroll(request);
  const { server, certificate } = await (isPatient ? patiently(runtime, () => supernodes.call(ask)) : supernodes.call(ask));
  return { server, certificate, tlsKey: pemOf(tls), key: pemOf(own) };
}

/** The same error. If the cluster does not know the key of this DataNode, a hint says what the operator can do. */
export function advised(error: unknown): unknown {
  if (codeOf(error) !== "ACCESS_DENIED") return error;
  const hint =
    "this DataNode needs a new token from `qdfs token create --node`. If it was removed from the cluster, it also needs an empty directory";
  return new QdfsError("ACCESS_DENIED", messageOf(error), { hint });
}
