/** Reads the entry of a person: its login names, its ID, and whether the account may be used. Pure. */
import { DAY_MS } from "../../../core/base/units.ts";
import { ownValues } from "../policy/dn.ts";
import { escapedValue, type NameTerm } from "./filters.ts";

/** The result of a search. Attributes have lower-case names. `objectguid` is in hexadecimal. */
export interface Entry {
  readonly dn: string;
  readonly attributes: ReadonlyMap<string, readonly string[]>;
}

export const ID_ATTRIBUTES: readonly string[] = ["entryUUID", "objectGUID"];
/** Most of these are operational attributes, which a directory sends only if it is asked for them by name. */
export const STATE_ATTRIBUTES: readonly string[] = `createTimestamp userAccountControl accountExpires
  pwdAccountLockedTime pwdStartTime pwdEndTime shadowExpire nsAccountLock krbPrincipalExpiration`.split(/\s+/);

const ACCOUNT_DISABLED = 2;
/** Active Directory counts in steps of 100 ns from the year 1601. */
const MS_FROM_1601_TO_1970 = 11_644_473_600_000;
/**
 * An administrator's lock. Any other time is a lockout after wrong passwords, with which a stranger could stop anybody's keys.
 */
const LOCKED_FOR_GOOD = /^00000101/;

function firstOf({ attributes }: Entry, name: string): string | undefined {
  return attributes.get(name)?.[0];
}

/**
 * The names under which the entry signs in, as the directory spells them. They come from the first attribute of the filter that
 * the entry has, so a person has the same name, and the same folder, whatever they type. The main name comes first.
 */
export function loginNamesOf(entry: Entry, terms: readonly NameTerm[]): readonly string[] {
  for (const { attribute, prefix, suffix } of terms) {
    const names = (entry.attributes.get(attribute) ?? [])
      .filter(
        (value) => value.toLowerCase().startsWith(prefix.toLowerCase()) && value.toLowerCase().endsWith(suffix.toLowerCase()),
      )
      .map((value) => value.slice(prefix.length, value.length - suffix.length).toWellFormed())
      .filter((name) => name !== "");
    const inDn = names.length > 1 ? ownValues(entry.dn) : [];
    if (names.length > 0) return names.toSorted((a, b) => Number(inDn.includes(b)) - Number(inDn.includes(a)));
  }
  return [];
}

export function entryIdOf(entry: Entry): string | undefined {
  const [guid, uuid] = [firstOf(entry, "objectguid"), firstOf(entry, "entryuuid")];
  return guid ? `objectGUID=${guid}` : uuid ? `entryUUID=${uuid.toLowerCase()}` : undefined;
}

/** The filter that finds the entry with this result of `entryIdOf`. */
export function filterForId(entryId: string): string {
  const [, guid, uuid = ""] = /^objectGUID=([\da-f]+)$|^entryUUID=(.*)$/s.exec(entryId) ?? [];
  return guid === undefined ? `(entryUUID=${escapedValue(uuid)})` : `(objectGUID=${guid.replace(/../g, "\\$&")})`;
}

export function createdAtMsOf(entry: Entry): number | undefined {
  return timeIn(entry, "createtimestamp");
}

/** An expired password does not count, because its owner has not left. */
export function suspensionOf(entry: Entry, nowMs: number): "disabled" | "expired" | undefined {
  const isDisabled =
    (Number(firstOf(entry, "useraccountcontrol")) & ACCOUNT_DISABLED) !== 0 ||
    LOCKED_FOR_GOOD.test(firstOf(entry, "pwdaccountlockedtime") ?? "") ||
    firstOf(entry, "nsaccountlock")?.toLowerCase() === "true" ||
    (timeIn(entry, "pwdstarttime") ?? 0) > nowMs;
  if (isDisabled) return "disabled";
  const [ticks, days] = [Number(firstOf(entry, "accountexpires")), Number(firstOf(entry, "shadowexpire"))];
  const ends = [
    ticks > 0 ? ticks / 10_000 - MS_FROM_1601_TO_1970 : undefined,
    days > 0 ? days * DAY_MS : undefined,
    timeIn(entry, "pwdendtime"),
    timeIn(entry, "krbprincipalexpiration"),
  ];
  return ends.some((endMs) => endMs !== undefined && endMs <= nowMs) ? "expired" : undefined;
}

/** Reads a GeneralizedTime, such as 20300131120000Z. */
function timeIn(entry: Entry, name: string): number | undefined {
  const match = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)?(\d\d)?(?:[.,]\d+)?(?:Z|([+-]\d\d)(\d\d)?)$/.exec(firstOf(entry, name) ?? "");
  if (match === null) return undefined;
  const [, year, month, day, hour, minute = "00", second = "00", zone = "+00", zoneMinutes = "00"] = match;
  const ms = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}${zone}:${zoneMinutes}`);
  return Number.isNaN(ms) ? undefined : ms;
}
