/** The field `value` of the access log and the audit log, which says what a change has set. Pure. */

import { ignoreFailure } from "../base/errors.ts";
import { formatExactDuration } from "../base/units.ts";
import { publicAclsOption } from "../bucket-settings/acl-consent.ts";
import { decodeSettings } from "../bucket-settings/settings.ts";

/** As in `public=read quota="5 GiB"`. Anything but a plain word is written as JSON, and undefined values are left out. */
export function formatValues(values: Readonly<Record<string, unknown>>): string {
  return Object.entries(values)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `${name}=${typeof value === "string" && /^[\w./-]+$/.test(value) ? value : JSON.stringify(value)}`)
    .join(" ");
}

/** Summarizes the stored settings of a bucket in the words of `qdfs bucket set`. Undefined: a client has stored other bytes. */
export function summaryOfSettings(bytes: Uint8Array): string | undefined {
  try {
    const settings = decodeSettings(bytes);
    const { publicRead, publicGrants, versioned, hasNoTrash, keep, quotaBytes, objectLock: lock } = settings;
    return formatValues({
      public: publicGrants ? "custom" : publicRead ? "read" : "none",
      versions: versioned.some(({ toMs }) => toMs === undefined) ? "on" : "off",
      trash: hasNoTrash ? "off" : "on",
      keep: keep?.forMs ? formatExactDuration(keep.forMs) : "off",
      quota: quotaBytes ?? "off",
      strict: settings.exemptsWriters ? "off" : undefined,
      "public-acls": settings.aclConsent && publicAclsOption(settings),
      "leading-slashes": settings.dropsLeadingSlashes ? "drop" : undefined,
      lock: lock && { mode: lock.mode?.slice(0, 20), days: lock.days, years: lock.years },
      lifecycle: settings.lifecycle.length || undefined,
      cors: settings.cors.length || undefined,
      notifications: settings.notifications.length || undefined,
    });
  } catch (error) {
    return ignoreFailure(error);
  }
}
