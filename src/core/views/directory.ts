/** The people and groups of an LDAP directory, as `qdfs user` and the web console show them. */

/** The policies that are attached to one entry of the directory. */
export interface DirectoryMapping {
  readonly kind: "user" | "group";
  readonly dn: string;
  readonly policies: readonly string[];
}

export interface DirectoryPerson {
  /** `ldap=NAME`, as in logs and bucket policies. */
  readonly name: string;
  readonly loginName: string;
  readonly dn: string;
  /** Why the person's keys and sessions do not work, as a clause. Absent if they do. */
  readonly suspension?: string | undefined;
  readonly keyCount: number;
}

export interface PersonDetails extends DirectoryPerson {
  /** The DNs of all groups of the person. */
  readonly groups: readonly string[];
  /** The mappings of the person's own entry and groups. */
  readonly mappings: readonly DirectoryMapping[];
}

export interface DirectoryListing {
  readonly mappings: readonly DirectoryMapping[];
  /** Only those who have a key or a recent session. */
  readonly people: readonly DirectoryPerson[];
}
