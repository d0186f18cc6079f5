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
import { backoff, retry } from "../../core/base/concurrency/retry.ts";
import { detailsOf } from "../../core/base/error-details.ts";
import { codeOf, messageOf, QdfsError } from "../../core/base/errors.ts";
import { RECONNECT_MAX_MS } from "../../core/limits.ts";
import type { Runtime, SuperNodeApi } from "../../core/ports.ts";
import type { EnrollReply, EnrollRequest } from "../../core/wire/generated/messages.ts";
import { isAway, retryUntilAnswered, type SuperNodes } from "./supernodes.ts";

/** How often a DataNode that has keys asks for new ones. It must give up, because the SuperNodes may be waiting for it. */
const RENEWAL_ATTEMPTS = 6;

/**
 * Requests this DataNode's name and keys. `supernodes` must authenticate with a join token. With `shouldWait`, the request is
 * retried until a SuperNode answers. Otherwise it is still retried a few times: an unanswered request may have replaced the
 * old keys, and the SuperNode then accepts only the same request.
 * @throws QdfsError NOT_ALLOWED, WRONG_CLUSTER; DISK_REFUSED if this member already has keys
 */
export async function enroll(
  runtime: Runtime,
  supernodes: SuperNodes,
  { diskId, clusterId }: Pick<EnrollRequest, "diskId" | "clusterId">,
  shouldWait: boolean,
): Promise<Omit<ServerKeys, "ca">> {
  const own = newMemberKey();
  const tls = newTlsKey();
  const tlsKey = publicPartOf(tls);
  const proof = signatureOf(textForTlsKey(tlsKey), own);
  const request: EnrollRequest = { key: publicPartOf(own), tlsKey, diskId, clusterId, proof };
  const ask = (supernode: SuperNodeApi): Promise<EnrollReply> => supernode.enroll(request);
  const between = backoff(runtime, RECONNECT_MAX_MS, RECONNECT_MAX_MS);
  const { server, certificate } = await (shouldWait
    ? retryUntilAnswered(runtime, () => supernodes.call(ask))
    : retry<EnrollReply>({ limit: RENEWAL_ATTEMPTS, on: isAway, between }, () => supernodes.call(ask)));
  return { server, certificate, tlsKey: pemOf(tls), key: pemOf(own) };
}

/** Rewrites the advice in an error about this DataNode's key, because `qdfs login` is for users and cannot help a server. */
export function withOperatorAdvice(error: unknown): unknown {
  if (codeOf(error) !== "ACCESS_DENIED" || detailsOf(error, "ACCESS_DENIED").isOtherUser) return error;
  const why = withoutLoginAdvice(messageOf(error));
  const advice = "This DataNode needs a new token from `qdfs token create --node`";
  const hint = "put the token in QDFS_SUPERNODE. If this DataNode was removed from the cluster, it also needs an empty directory";
  return new QdfsError("ACCESS_DENIED", why.endsWith(advice) ? why : `${why}. ${advice}`, { hint });
}

/** Removes the advice to run `qdfs login` from a message. That advice has several wordings, but always comes last. */
function withoutLoginAdvice(message: string): string {
  const at = message.indexOf("qdfs login");
  if (at < 0) return message;
  const sentence = message.lastIndexOf(". ", at);
  return message.slice(0, sentence < 0 ? at : sentence).replace(/[:\s]+$/, "");
}
