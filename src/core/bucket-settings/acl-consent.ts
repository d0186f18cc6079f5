/**
 * Many applications send `x-amz-acl: public-read` with every upload, so a bucket ignores public ACLs until its owner turns them
 * on. As at Amazon, that takes two steps: the ownership controls and the public access block. `--public-acls honor` takes both.
 * An ignored ACL is not stored, so turning ACLs on publishes no earlier upload. Pure.
 */
import { type AclConsent, allowsAcls, type BucketSettings, type Ownership, type PublicAccessBlock } from "./settings.ts";

type AclSettings = Pick<BucketSettings, "aclConsent" | "ownership" | "publicAccessBlock">;

const NO_CONSENT: AclConsent = { byOwnership: false, byBlock: false, exceptMinioUsers: false };
const NO_BLOCK: PublicAccessBlock = {
  blockPublicAcls: false,
  ignorePublicAcls: false,
  blockPublicPolicy: false,
  restrictPublicBuckets: false,
};

/** Whether a public ACL of a request is stored. The public access block may still refuse it, or keep it from applying. */
export function storesPublicAcls({ aclConsent = NO_CONSENT }: AclSettings, isMinioUser: boolean): boolean {
  return aclConsent.byOwnership && aclConsent.byBlock && !(isMinioUser && aclConsent.exceptMinioUsers);
}

/** The value of `--public-acls`. */
export function publicAclsOption(settings: AclSettings): "honor" | "ignore" {
  return storesPublicAcls(settings, false) && !settings.publicAccessBlock?.ignorePublicAcls ? "honor" : "ignore";
}

/**
 * The public access block that clients are shown. Until its block is lifted, a bucket ignores public ACLs without storing one.
 * It reports one anyway, because tools such as Ansible delete only a block that they see.
 */
export function shownBlock({ aclConsent, publicAccessBlock }: AclSettings): PublicAccessBlock | undefined {
  return publicAccessBlock ?? (aclConsent?.byBlock ? undefined : { ...NO_BLOCK, ignorePublicAcls: true });
}

/** Whether the public access block is the one that `--public-acls ignore` has stored. */
export function ignoresAclsByOption({ aclConsent, publicAccessBlock }: AclSettings): boolean {
  return publicAccessBlock?.ignorePublicAcls === true && !aclConsent?.byBlock;
}

/** The change of `--public-acls`. Ignoring them also disables the public ACLs that are stored. */
export function withIgnoredAcls({ ownership, publicAccessBlock }: AclSettings, ignorePublicAcls: boolean): AclSettings {
  return {
    aclConsent: { byOwnership: !ignorePublicAcls || allowsAcls(ownership), byBlock: !ignorePublicAcls, exceptMinioUsers: false },
    publicAccessBlock: { ...NO_BLOCK, ...publicAccessBlock, ignorePublicAcls },
  };
}

/** The change that stores or deletes the ownership controls. At Amazon, a bucket without them allows ACLs. */
export function withOwnership({ aclConsent = NO_CONSENT }: AclSettings, ownership: Ownership | undefined): AclSettings {
  return { ownership, aclConsent: { ...aclConsent, byOwnership: ownership !== "BucketOwnerEnforced" } };
}

/** The change that stores or deletes the public access block. From then on, its own flags decide. */
export function withBlock(before: AclSettings, publicAccessBlock: PublicAccessBlock | undefined): AclSettings {
  const { aclConsent = NO_CONSENT } = before;
  const ignores = publicAccessBlock?.ignorePublicAcls;
  const byBlock = !(ignores && ignoresAclsByOption(before));
  return { publicAccessBlock, aclConsent: { ...aclConsent, byBlock, ...(ignores === false && { exceptMinioUsers: false }) } };
}
