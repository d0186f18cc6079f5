/** A DataNode gets its name and its keys from a secure cluster, before it joins. */
import {
  newMemberKey,
  newTlsKey,
  pemOf,
  publicPartOf,
  type ServerKeys,
  signatureOf,
  textForTlsKey,
} from "../../core/access/keys.ts";
import { codeOf, messageOf, QdfsError } from "../../core/base/errors.ts";
import type { Runtime, SuperNodeApi } from "../../core/ports.ts";
import type { EnrollReply, EnrollRequest } from "../../core/wire/messages.ts";
import { retryUntilAnswered, type SuperNodes } from "./supernodes.ts";

/**
 * Requests this DataNode's name and keys. `supernodes` must authenticate with a join token. With `shouldRetry`, the request is
 * retried until a SuperNode answers.
 * @throws QdfsError NOT_ALLOWED, WRONG_CLUSTER; DISK_REFUSED if this member already has keys
 */
export async function enroll(
  runtime: Runtime,
  supernodes: SuperNodes,
  { diskId, clusterId }: Pick<EnrollRequest, "diskId" | "clusterId">,
  shouldRetry: boolean,
): Promise<Omit<ServerKeys, "ca">> {
  const own = newMemberKey();
  const tls = newTlsKey();
  const tlsKey = publicPartOf(tls);
  const proof = signatureOf(textForTlsKey(tlsKey), own);
  const request: EnrollRequest = { key: publicPartOf(own), tlsKey, diskId, clusterId, proof };
  const ask = (supernode: SuperNodeApi): Promise<EnrollReply> => supernode.enroll(request);
  const { server, certificate } = await (shouldRetry
    ? retryUntilAnswered(runtime, () => supernodes.call(ask))
    : supernodes.call(ask));
  return { server, certificate, tlsKey: pemOf(tls), key: pemOf(own) };
}

/** Rewrites the advice in an error about this DataNode's key, because `qdfs login` is for users and cannot help a server. */
export function withOperatorAdvice(error: unknown): unknown {
  if (codeOf(error) !== "ACCESS_DENIED") return error;
  const why = withoutLoginAdvice(messageOf(error));
  const advice = "This DataNode needs a new token from `qdfs token create --node`";
  const hint = "give the token with --supernode. If this DataNode was removed from the cluster, it also needs an empty directory";
  return new QdfsError("ACCESS_DENIED", why.endsWith(advice) ? why : `${why}. ${advice}`, { hint });
}

/** Removes the advice to run `qdfs login` from a message. That advice has several wordings, but always comes last. */
function withoutLoginAdvice(message: string): string {
  const at = message.indexOf("qdfs login");
  if (at < 0) return message;
  const sentence = message.lastIndexOf(". ", at);
  return message.slice(0, sentence < 0 ? at : sentence).replace(/[:\s]+$/, "");
}
