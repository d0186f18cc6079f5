/** How versions, policies and the audit log name the S3 user for whom a gateway has made a change. */
import type { Mutate } from "../wire/generated/messages.ts";
import { isRootAccount, USERS_ACCESS_KEY_PREFIX, USERS_ACCOUNT } from "./accounts.ts";

const PREFIX = "user:";

/** The author of the bucket policies that users store in an open cluster, which has no accounts. */
export const OPEN_USERS_AUTHOR: { readonly name: string; readonly accessKey: string } = {
  name: USERS_ACCOUNT,
  accessKey: `${USERS_ACCESS_KEY_PREFIX}open`,
};

/** The names of accounts have no colon, so this cannot be the name of one. */
export function userAuthor(name: string): string {
  return PREFIX + name;
}

/** The reverse of `userAuthor`. The name of an account stays as it is. */
export function userNameIn(by: string): string {
  return isUserAuthor(by) ? by.slice(PREFIX.length) : by;
}

export function isUserAuthor(by: string): boolean {
  return by.startsWith(PREFIX);
}

/**
 * The author of a change by an authenticated caller. Only the account of the users may name somebody else, and only a user or the
 * root key. It is an S3 key, and only those have the right `policies`, so a token that happens to have its name does not count.
 */
export function authorFor(grant: { readonly name: string; readonly policies?: boolean | undefined }, claimed = ""): string {
  const isForUser =
    grant.name === USERS_ACCOUNT && grant.policies === true && (isRootAccount(claimed) || /^user:[!-~]{1,128}$/.test(claimed));
  return isForUser ? claimed : grant.name;
}

/** The author that the client names. */
export function claimedAuthor({ put, remove, restore, copy, amend, discard }: Mutate): string | undefined {
  return (put?.version ?? remove ?? restore ?? copy ?? amend ?? discard)?.by;
}

/** For changes that create no version, and so name their author only if the audit log cannot know it otherwise. */
export function onlyUser(by: string | undefined): string | undefined {
  return by !== undefined && isUserAuthor(by) ? by : undefined;
}
