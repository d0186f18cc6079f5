/** Tells a quorum that the owner has chosen from one that follows from the disks. Pure. */
import { type Launch, type Policy, QuorumSource } from "../../wire/generated/messages.ts";
import { QUORUM_DEFAULT, quorumName, REPLICAS_DEFAULT } from "./quorum-spec.ts";

/**
 * Whether `qdfs storage set auto` must leave the quorum alone. If the map does not say who has set it, only the majority of three
 * counts as a default. The Helm chart has given that as numbers.
 */
export function isOwnersQuorum({ policy, launch }: { readonly policy: Policy; readonly launch?: Launch | undefined }): boolean {
  if (policy.source) return policy.source === QuorumSource.OWNER;
  return policy.n !== REPLICAS_DEFAULT || (launch?.helmRelease ? quorumName(policy) : policy.name) !== QUORUM_DEFAULT;
}
