/**
 * Whom a process trusts, and how it proves who it is.
 *
 * During a rotation of the cluster key, only one of the two keys is trusted for each server: the former one for DataNodes that
 * have no new certificate yet. Whoever has that key can pose as such a DataNode, but cannot use the proofs received there with
 * any other server.
 */
import { createPrivateKey, type KeyObject } from "node:crypto";
import type { Credentials } from "../ports.ts";
import type { ClusterMap } from "../wire/generated/messages.ts";
import { isSigned, keyIdOf, publicPartOf, type ServerKeys } from "./keys.ts";
import { checkSignature } from "./map-signature.ts";
import { Prover, proofNaming } from "./proof.ts";
import { partsOf } from "./server-names.ts";

interface Options {
  /** Servers need whole maps, with the accounts. */
  readonly isServer?: boolean;
  /** Whether unauthenticated operation is still allowed (see Credentials). Default: never. */
  readonly allowsOpen?: () => boolean;
  /** The SuperNode has the former cluster key, too, for DataNodes that do not know the new one yet. */
  readonly formerKey?: KeyObject | undefined;
}

/** The former cluster key, and who still depends on it. */
interface Former {
  readonly ca: string;
  /** The ids of the keys of DataNodes. */
  readonly keyIds: ReadonlySet<string>;
}

/** The credentials of a client, or of a newcomer. `ca`: the certificate of the cluster, in PEM. */
export function credentialsOf(
  ca: string,
  key: KeyObject,
  { isServer = false, allowsOpen = () => false, formerKey }: Options = {},
): Credentials {
  const prover = new Prover(key);
  const formerProver = formerKey === undefined ? prover : new Prover(formerKey);
  const clusterKey = publicPartOf(ca);
  const revoked = new Set<string>();
  let former: Former | undefined;
  const isFormer = (server: string): boolean => former?.keyIds.has(partsOf(server)?.keyId ?? "") ?? false;
  const learnRevoked = ({ security }: Pick<ClusterMap, "security">): void => {
    for (const old of security?.revoked ?? []) revoked.add(keyIdOf(old));
  };
  return {
    caOf: (server) => (former && isFormer(server) ? former.ca : ca),
    proofFor: (server) => (isFormer(server) ? formerProver : prover).proofFor(server),
    allowsOpen,
    checkMap: (map) => {
      // While a cluster becomes secure, some DataNodes still have an older map, which lists no accounts.
      if (allowsOpen() && !map.signature && !map.security && !map.accounts?.length) return;
      const signers = former && formerKey ? [clusterKey, publicPartOf(former.ca)] : [clusterKey];
      checkSignature(map, (text, signature) => signers.some((signer) => isSigned(text, signature, signer)), isServer);
      learnRevoked(map);
    },
    know: (map) => {
      learnRevoked(map);
      former = isServer ? formerIn(map) : undefined;
    },
    isRevoked: (server) => revoked.has(partsOf(server)?.keyId ?? ""),
  };
}

function formerIn({ security, accounts = [] }: Pick<ClusterMap, "security" | "accounts">): Former | undefined {
  if (!security?.former) return undefined;
  const nodes = accounts.filter((account) => account.former && account.role === "datanode");
  return { ca: security.former, keyIds: new Set(nodes.map((node) => keyIdOf(node.key))) };
}

/** `former`: the SuperNode's previous keys, if it has them. */
export function serverCredentials(
  { ca, key }: Pick<ServerKeys, "ca" | "key">,
  allowsOpen: () => boolean,
  former?: ServerKeys,
): Credentials {
  const formerKey = former && createPrivateKey(former.key);
  return credentialsOf(ca, createPrivateKey(key), { isServer: true, allowsOpen, formerKey });
}

/** Credentials with which an S3 gateway acts on behalf of the owner of an S3 key. */
export function onBehalfOf(owner: string, gateway: Credentials): Credentials {
  return { ...gateway, proofFor: (server) => proofNaming(gateway.proofFor(server), owner) };
}
