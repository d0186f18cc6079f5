/** The library's types for S3 users, groups, named policies and service accounts (docs/guides/users.md). Times are Unix times. */

export interface UserSummary {
  /** The name is also the user's access key. */
  readonly name: string;
  readonly isEnabled: boolean;
  /** The user has no usable secret key until `setSecret` gives it one. */
  readonly needsSecret: boolean;
  readonly policies: readonly string[];
  readonly groups: readonly string[];
  readonly updatedAtMs: number;
}

export interface GroupSummary {
  readonly name: string;
  readonly isEnabled: boolean;
  readonly members: readonly string[];
  readonly policies: readonly string[];
  readonly updatedAtMs: number;
}

export interface PolicySummary {
  readonly name: string;
  /** The policy document, as JSON. */
  readonly text: string;
  readonly isBuiltIn: boolean;
  /** The DNs of the people and groups of the LDAP directory that have the policy. Absent if there is none. */
  readonly ldapHolders?: readonly string[];
  /** One sentence for each part of the policy that never matches. Absent if there is none. */
  readonly warnings?: readonly string[];
  readonly updatedAtMs: number;
}

export interface ServiceAccountSummary {
  readonly accessKey: string;
  /** The name of a user, or `ldap=NAME` for a person of the LDAP directory. */
  readonly user: string;
  readonly isEnabled: boolean;
  /** Present while the directory does not admit the key's person. It says why, as a clause. */
  readonly suspension?: string;
  readonly needsSecret: boolean;
  readonly name: string;
  readonly description: string;
  /** 0 if the service account does not expire. */
  readonly expiresAtMs: number;
  /** The policy document that limits it, or undefined if it has all permissions of its user. */
  readonly policy: string | undefined;
  readonly updatedAtMs: number;
  /** One sentence for each part of the policy that never matches. Absent if there is none. */
  readonly warnings?: readonly string[];
}

/** Everything except the secret keys, sorted by name. */
export interface UserListing {
  readonly users: readonly UserSummary[];
  readonly groups: readonly GroupSummary[];
  readonly policies: readonly PolicySummary[];
  readonly serviceAccounts: readonly ServiceAccountSummary[];
}

export interface UserCredentials {
  readonly accessKey: string;
  readonly secretKey: string;
}

export interface NewUserOptions {
  /** By default, a secret key is generated. */
  readonly secretKey?: string | undefined;
  readonly policies?: readonly string[] | undefined;
  /** Groups that do not exist are created. */
  readonly groups?: readonly string[] | undefined;
}

export interface ServiceAccountOptions {
  readonly name?: string | undefined;
  readonly description?: string | undefined;
  /** 0 means that the service account does not expire. */
  readonly expiresAtMs?: number | undefined;
  /** A policy document that limits the service account. Null means that it has all permissions of its user. */
  readonly policy?: string | null | undefined;
}

export interface NewServiceAccountOptions extends ServiceAccountOptions {
  /** By default, both keys are generated. */
  readonly accessKey?: string | undefined;
  readonly secretKey?: string | undefined;
}

export interface GroupChanges {
  readonly add?: readonly string[] | undefined;
  readonly remove?: readonly string[] | undefined;
  readonly isEnabled?: boolean | undefined;
}

/** A user or a group, to which policies are attached. */
export type PolicyHolder = { readonly user: string } | { readonly group: string };

export interface UserImportOptions {
  /** Leave out what cannot be imported, and everybody who depends on it. By default, the whole import is refused then. */
  readonly partial?: boolean | undefined;
  /** Only report what would be imported. */
  readonly dryRun?: boolean | undefined;
  /** The name of MinIO's root user. Its service accounts go to the user `s3-root`, which may read and write all buckets. */
  readonly rootUser?: string | undefined;
}

export interface UserImportResult {
  /** How many entries are new. `ldapMappings` counts the people and groups of a directory that get policies, if there are any. */
  readonly added: Readonly<Record<keyof UserListing, number>> & { readonly ldapMappings?: number };
  /** One sentence for each entry that was left out. */
  readonly leftOut: readonly string[];
  /** Who may do less than on MinIO. Only an import of MinIO's export has this field. */
  readonly narrowed?: readonly NarrowedRights[];
  /** One sentence for each statement that may not mean what it says, or detail that the file lacks. Missing if there is none. */
  readonly warnings?: readonly string[];
}

/** What a user, a service account (`accessKey`) or the policy of a bucket allowed on MinIO, and does not allow in qdfs. */
export interface NarrowedRights {
  readonly user?: string;
  readonly accessKey?: string;
  readonly bucket?: string;
  /** A named policy that the tokens of an OpenID Connect provider can select. */
  readonly policy?: string;
  /** The missing actions, such as `s3:DeleteObjectVersion`. */
  readonly actions: readonly string[];
  /** The policy statements that restore them. */
  readonly statements: readonly object[];
  /** The Deny statements that refuse more than on MinIO. */
  readonly denies: readonly object[];
  /** All of this as a text for people. */
  readonly what: string;
}

/** Users from before the cluster got its current keys. They are not in force until they are adopted. */
export interface UnadoptedUsers extends UserListing {
  /** Identifies exactly this state of the users, for `adopt`. */
  readonly code: string;
}

/**
 * `client.users`. In a secure cluster, all methods need an administrator's token. Each change is atomic, and resolves when all
 * gateways that reach the cluster apply it, which takes about a second. Failures are QdfsErrors with the codes NOT_FOUND,
 * ALREADY_EXISTS, BAD_USAGE, WRONG_STATE or ACCESS_DENIED, or those of a put.
 */
export interface UserManagement {
  list(): Promise<UserListing>;
  /** Says whether gateways allow a user or a service account one S3 action, and why. */
  can(question: AccessQuestion): Promise<AccessDecision>;
  add(name: string, options?: NewUserOptions): Promise<UserCredentials>;
  /** Removes a service account, or a user together with its service accounts. */
  remove(accessKey: string): Promise<void>;
  /** Enables or disables a user or a service account. */
  setEnabled(accessKey: string, isEnabled: boolean): Promise<void>;
  /** Replaces the secret key of a user or a service account, by default with a generated one. */
  setSecret(accessKey: string, secretKey?: string): Promise<UserCredentials>;
  addServiceAccount(user: string, options?: NewServiceAccountOptions): Promise<UserCredentials>;
  updateServiceAccount(accessKey: string, options: ServiceAccountOptions): Promise<void>;
  /** Changes a group. If `add` is given, even as an empty list, a missing group is created. */
  changeGroup(name: string, changes: GroupChanges): Promise<void>;
  /** Removes a group that has no members. */
  removeGroup(name: string): Promise<void>;
  /** Creates or replaces a named policy. `text` is the policy document, as JSON. */
  putPolicy(name: string, text: string): Promise<void>;
  /** Removes a named policy that is attached to nobody. */
  removePolicy(name: string): Promise<void>;
  attach(holder: PolicyHolder, policies: readonly string[]): Promise<void>;
  detach(holder: PolicyHolder, policies: readonly string[]): Promise<void>;
  /** Returns everything as a file for `import`, including the secret keys in plain text. */
  export(): Promise<Uint8Array>;
  /** Adds the content of a file from `export`, or from `mc admin cluster iam export`. It never overwrites an existing entry. */
  import(file: Uint8Array, options?: UserImportOptions): Promise<UserImportResult>;
  /** Returns undefined if no users wait for adoption. */
  unadopted(): Promise<UnadoptedUsers | undefined>;
  /** Puts the users that `unadopted` has returned in force. `without` names users and service accounts to drop. */
  adopt(code: string, options?: { readonly without?: readonly string[] | undefined }): Promise<UserImportResult>;
  /** Deletes stored users that wait for adoption, or that cannot be read. */
  discardUnadopted(): Promise<void>;
}

export interface AccessQuestion {
  /** The name of a user, the access key of a service account, or `ldap=NAME` for a person with a key or a recent session. */
  readonly accessKey: string;
  /** An action as policies name it, such as `s3:GetObject`. The prefix `s3:` is optional. */
  readonly action: string;
  /** `BUCKET/KEY` or `BUCKET`. For a listing, the key is the prefix. `ListAllMyBuckets` has no resource. */
  readonly resource?: string | undefined;
  /** The delimiter of a listing, for conditions. Default: none. */
  readonly delimiter?: string | undefined;
  /** The client's IP address, for conditions. Default: 0.0.0.0. */
  readonly sourceIp?: string | undefined;
  /** Whether the request uses TLS, for conditions. Default: false. */
  readonly tls?: boolean | undefined;
}

export interface AccessDecision {
  readonly isAllowed: boolean;
  /** A sentence that names the policy that decides. */
  readonly reason: string;
  /** The statement that decides, as it is written in that policy. It is absent if the decision does not rest on one. */
  readonly statement?: Readonly<Record<string, unknown>>;
}
