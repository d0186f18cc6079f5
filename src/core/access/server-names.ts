/**
 * The names of the servers of a secure cluster, such as "dn-3" and "sn-1". A server keeps its name when its address changes.
 *
 * The certificate of a DataNode also names the key with which it proves who it is, as in "dn-3.0123456789abcdef". When it gets
 * new keys, it has another name there, and all others know that the old one is revoked.
 */

/** The suffix of every server's TLS name. Each cluster has its own CA, so all clusters can use the same names. */
const DOMAIN = ".qdfs.internal";
const CERTIFIED = /^((?:dn|sn)-[1-9]\d{0,6})(?:\.([0-9a-f]{16}))?$/;

/**
 * A second name of every SuperNode's gRPC port, so that one channel can fail over between them. DataNodes must not have it: a
 * gRPC client knows nothing of revocations, and would trust the stolen certificate of a DataNode forever.
 */
export const SUPERNODES_TLS_NAME = `supernodes${DOMAIN}`;

/** The name in the certificate of a DataNode. `keyId`: see keyIdOf. */
export function certifiedName(server: string, keyId: string): string {
  return `${server}.${keyId}`;
}

/** The parts of a name in a certificate. Undefined: this is the name of something else. */
export function partsOf(certified: string): { readonly server: string; readonly keyId: string | undefined } | undefined {
  const [, server, keyId] = CERTIFIED.exec(certified) ?? [];
  return server === undefined ? undefined : { server, keyId };
}

/** The name that TLS verifies. */
export function tlsNameOf(certified: string): string {
  return `${certified}${DOMAIN}`;
}

/** The reverse of tlsNameOf. Undefined: this is the name of something else. */
export function certifiedIn(tlsName: string): string | undefined {
  const certified = tlsName.endsWith(DOMAIN) ? tlsName.slice(0, -DOMAIN.length) : "";
  return partsOf(certified) && certified;
}

export function isSuperNode(server: string): boolean {
  return server.startsWith("sn-");
}
