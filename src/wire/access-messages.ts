/** The messages about who may use a secure cluster (src/access). See messages.ts. */
import type { NodeNumber, Path } from "../base/ids.ts";
import type { Role } from "../ports.ts";

/**
 * Whether servers demand TLS, and a proof from every caller. SECURE: yes. MIXED: no, but they have keys and use them among
 * themselves. OPEN: no, and they do not use their keys after their next start.
 */
export const SecurityMode = { SECURE: 0, MIXED: 1, OPEN: 2 } as const;
export type SecurityMode = (typeof SecurityMode)[keyof typeof SecurityMode];

export interface Security {
  /** The cluster key, encrypted with the recovery key. */
  readonly recovery: Uint8Array;
  /** Former keys of DataNodes. Nobody trusts the certificates that name them (access/server-names.ts). */
  readonly revoked?: readonly Uint8Array[];
  readonly mode: SecurityMode;
  /**
   * The certificate of the former cluster key, in PEM. While it is here, accounts and DataNodes from before the change go on
   * working. Undefined or empty: there is none.
   */
  readonly former?: string;
}

export interface SetSecurityRequest {
  readonly mode: SecurityMode;
}

/** Who has no keys, or only old ones, and would be locked out of a secure cluster. */
export interface Insecure {
  /** DataNodes without keys, or with old ones. */
  readonly nodes: readonly NodeNumber[];
  /** Addresses of clients that came without a token in the last minutes. Empty while there are such DataNodes. */
  readonly clients: readonly string[];
  /** Whether the cluster is getting a new key, and the former one still works. */
  readonly former?: boolean;
}

/** Proves that a map comes from the SuperNode (access/map-signature.ts). */
export interface MapSignature {
  /** SHA-256 of all that follows the signature in the map. */
  readonly accounts: Uint8Array;
  /** Signed with the cluster key. */
  readonly value: Uint8Array;
  /** Signed with the former cluster key, for those who do not know the new key yet. */
  readonly former?: Uint8Array;
}

export interface Account {
  /** The name of a DataNode, as in "dn-3", a person or a service. */
  readonly name: string;
  /** The public key in SPKI, DER. The same goes for the keys below. With `s3`, it is the access key. */
  readonly key: Uint8Array;
  readonly role: Role;
  readonly prefixes: readonly Path[];
  /** Unix epoch; 0: for ever. */
  readonly untilMs: number;
  readonly madeAtMs: number;
  readonly s3?: S3Key | null | undefined;
  /** It was made under the former cluster key, and ends with it. */
  readonly former?: boolean;
  /** An S3 key that may change the policies of its buckets. Needs store level 1. */
  readonly policies?: boolean;
  /** An S3 key that may sign with version 2, so gateways get its secret. Needs store level 1. */
  readonly signatureV2?: boolean;
}

export interface S3Key {
  readonly accessKey: string;
  /** Encrypted (access/s3-keys.ts). */
  readonly secret: Uint8Array;
}

export interface AddAccountRequest {
  readonly account: Account;
  /** The secret key of a new S3 key, whose `secret` is still empty. */
  readonly secretKey?: string | undefined;
}

/** When accounts were last used, to within about an hour. By the SuperNode's clock, Unix epoch. */
export interface LastSeen {
  /** Nothing is known before this time. */
  readonly sinceMs: number;
  readonly accounts: readonly Seen[];
}

export interface Seen {
  /** See keyIdOf. */
  readonly keyId: string;
  readonly atMs: number;
}

export interface RemoveAccountRequest {
  readonly name: string;
}

export interface AccountReply {
  readonly account: Account;
}

/** A newcomer asks to be a DataNode. */
export interface EnrollRequest {
  /** The key of its account. */
  readonly key: Uint8Array;
  /** The key for its certificate. */
  readonly tlsKey: Uint8Array;
  /** A member without keys keeps its number. */
  readonly diskId: string;
  /** The cluster to which its disk belongs. Empty: none. */
  readonly clusterId: string;
  /** Shows that it has `key` itself (access/keys.ts). */
  readonly proof: Uint8Array;
}

export interface EnrollReply {
  /** Its name. */
  readonly server: string;
  /** In PEM. */
  readonly certificate: string;
}

export interface SigningKeysRequest {
  /** As in ListRequest. */
  readonly known?: string;
}

/** The secrets that an S3 gateway needs to verify signatures. */
export interface SigningKeysReply {
  readonly entries: readonly SigningKey[];
  /** As in ListReply. */
  readonly tag?: string;
}

export interface SigningKey {
  readonly accessKey: string;
  /** The name of the account. */
  readonly owner: string;
  readonly days: readonly DayKey[];
  /** These four are as in Account. An older SuperNode sends no role. */
  readonly role: Role | "";
  readonly prefixes: readonly Path[];
  readonly policies: boolean;
  readonly untilMs: number;
  /** Empty unless the account has `signatureV2`. */
  readonly secretKey: string;
}

export interface DayKey {
  /** As in "20130524". */
  readonly day: string;
  readonly key: Uint8Array;
}
