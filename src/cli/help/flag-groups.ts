/** The order of flags in the help, and the headings under which a server lists them. */

/** The flags of each group in their order, without dashes. */
const GROUPS: Readonly<Record<string, string>> = {
  Network: `address console-address host port http-port s3-port console-port no-s3 no-console advertise advertise-http region
    domain trusted-proxy`,
  Cluster: `supernode supernode-file join machine nodes supernodes gateways quorum expect zone host-id weight weights
    restart-nodes replace-after rebalance-rate adaptive-calm adaptive-dwell no-rest`,
  Storage: `data volumes temp existing bucket provision capacity storage drop-copies-after direct-shards accept-risk compress
    stripes-speed scrub-period tombstone-grace orphan-age keep-versions keep-for auto-purge keep-free yes cache cache-size no-zero-copy`,
  Security: `s3-access-key-file s3-secret-key-file cluster-secret-file secrets-file secure insecure allow-other recovery-key
    recovery-key-file keys-from tls-cert tls-key certs-dir oidc ldap cors-origin public-metrics encrypt key-file old-key-file`,
  Logs: "log-format access-log access-log-size audit audit-size audit-anchor audit-webhook webhook queue webhook-format",
  Backup: "backup-to backup-at backup-keep backup-keep-monthly backup-exclude backup-key",
  Mirror: "mirror mirror-every mirror-keep mirror-max-delete",
  "From MinIO": "prepare prepare-rate compat leave-out ignore-minio remove-minio config-dir",
  "After a failure": "restored recover-from without-others new-keys timeout",
};

/** The flags that nearly every command has. */
const COMMON = /--(json|quiet|verbose|supernode|supernode-file|cluster|timeout|wait)( |$)/;

/** Puts a command's own flags before the common ones. */
export function ownFirst<Flag extends { readonly name: string }>(all: readonly Flag[]): readonly Flag[] {
  return [...all.filter(({ name }) => !COMMON.test(name)), ...all.filter(({ name }) => COMMON.test(name))];
}

export interface FlagGroup<Flag> {
  readonly title: string;
  readonly flags: readonly Flag[];
}

/** Flags that belong to no group come last. */
export function groupFlags<Flag extends { readonly name: string }>(all: readonly Flag[]): readonly FlagGroup<Flag>[] {
  const groups = Object.entries(GROUPS).map(([title, names]) => ({
    title,
    flags: names.split(/\s+/).flatMap((wanted) => all.filter(({ name }) => /--([\w-]+)/.exec(name)?.[1] === wanted)),
  }));
  const others = all.filter((flag) => !groups.some(({ flags }) => flags.includes(flag)));
  return [...groups, { title: "General", flags: others }].filter(({ flags }) => flags.length > 0);
}
