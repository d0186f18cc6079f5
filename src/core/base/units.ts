/**
 * Parses and formats quantities: sizes, durations, times, addresses. The program itself uses bytes, milliseconds and `host:port`.
 */

import { DATE_MS_MAX, ZONE_CHARS_MAX } from "../limits.ts";
import { isOperatingFailure, QdfsError } from "./errors.ts";
import { stripQuotes } from "./text.ts";

const SIZES: ReadonlyMap<string, number> = new Map([
  ...["", "b", "byte", "bytes"].map((unit) => [unit, 1] as const),
  ...[..."kmgtp"].flatMap((letter, index) => [
    ...[letter, `${letter}i`, `${letter}ib`].map((unit) => [unit, 1024 ** (index + 1)] as const),
    [`${letter}b`, 1000 ** (index + 1)] as const,
  ]),
]);

export const MINUTE_MS = 60e3;
export const HOUR_MS = 3_600e3;
export const DAY_MS = 86_400e3;

const DURATIONS: ReadonlyMap<string, number> = new Map(
  Object.entries({
    "ms msec millisecond milliseconds": 1,
    "s sec secs second seconds": 1e3,
    "m min mins minute minutes": MINUTE_MS,
    "h hr hrs hour hours": HOUR_MS,
    "d day days": DAY_MS,
    "w week weeks": 7 * DAY_MS,
    "mo month months": 30 * DAY_MS,
    "y year years": 365 * DAY_MS,
  }).flatMap(([units, ms]) => units.split(" ").map((unit) => [unit, ms] as const)),
);

/** The maximum length of the text of a size or duration. */
const QUANTITY_CHARS_MAX = 100;
const NUMBER = /^(?:\d+(?:\.\d+)?|\.\d+)$/;

function refusal(text: string, why: string): QdfsError {
  const value = text.length > QUANTITY_CHARS_MAX ? `${text.slice(0, QUANTITY_CHARS_MAX)}…` : text;
  return new QdfsError("BAD_USAGE", `${JSON.stringify(value)} ${why}`, { value });
}

/** The numbers in `1h 30min`, each with its unit as typed. Empty: the text is something else. */
function termsOf(text: string): readonly { readonly number: string; readonly unit: string }[] {
  if (text.length > QUANTITY_CHARS_MAX) return [];
  if (/\d,\d/.test(text)) throw refusal(text, "has a comma; write a point before decimals, and nothing between thousands");
  const found = [...text.trim().matchAll(/([\d.]+)\s*([a-z]*)\s*/giy)];
  const terms = found.map(([, number = "", unit = ""]) => ({ number, unit }));
  const isAll = found.map(([term]) => term).join("") === text.trim();
  return isAll && terms.every(({ number }) => NUMBER.test(number)) ? terms : [];
}

/**
 * Bytes in `4KiB`, `1.5 MiB`, `10Gi`, `100GB` or `4096`, below 8 PiB. A bare K, M, G, T, P is binary.
 * @throws QdfsError BAD_USAGE
 */
export function parseSize(text: string): number {
  const [term, ...more] = termsOf(text);
  const factor = term && SIZES.get(term.unit.toLowerCase());
  if (term === undefined || factor === undefined || more.length > 0)
    throw refusal(text, "is not a size; write it as in 4KiB, 100GiB or 4096");
  const bytes = Number(term.number) * factor;
  // Refuse fractions of a byte: 0.4 would become 0, which often means "no limit", and some locales read 1.000 as a thousand.
  if (factor === 1 && !/^\d+(\.0)?$/.test(term.number))
    throw refusal(text, "is not a whole number of bytes; add a unit, as in 1.5GiB");
  if (bytes > Number.MAX_SAFE_INTEGER) throw refusal(text, "is too large; a size must be below 8PiB");
  return Math.round(bytes);
}

/**
 * Milliseconds in `250ms`, `10s`, `1h30m`, `2 days`, `1w`, `6mo` (of 30 days), `1y` (of 365) or `0`. Any other number needs a
 * unit, because people mean days in one place, and seconds in another.
 * @throws QdfsError BAD_USAGE
 */
export function parseDuration(text: string): number {
  const terms = termsOf(text);
  const malformed = () => refusal(text, "is not a duration; write it as in 250ms, 10s, 1h30m, 7d, 6mo or 1y");
  if (terms.length === 0) throw malformed();
  let sumMs = 0;
  let lastMs = Number.POSITIVE_INFINITY;
  for (const { number, unit } of terms) {
    if (unit === "" && terms.length === 1) {
      if (Number(number) === 0) return 0;
      const message = `${number} has no unit; write ${number}s, ${number}m, ${number}h or ${number}d`;
      throw new QdfsError("BAD_USAGE", message, { value: text });
    }
    // 6M is six months in rclone, and 1y6m is a year and a half in restic. After hours, nobody means months.
    if ((unit === "M" && lastMs > DAY_MS) || (unit === "m" && lastMs === DURATIONS.get("y")))
      throw refusal(text, `is ambiguous; write ${number}min for minutes, or ${number}mo for months`);
    const unitMs = DURATIONS.get(unit.toLowerCase());
    if (unitMs === undefined || unitMs >= lastMs) throw malformed();
    sumMs += Number(number) * unitMs;
    lastMs = unitMs;
  }
  if (sumMs > Number.MAX_SAFE_INTEGER) throw refusal(text, "is too long; a duration must be below 285,000 years");
  return Math.round(sumMs);
}

/** As parseDuration, for how long to wait or to run. There, a bare number is seconds, and `5M` is not months. */
export function parseSeconds(text: string): number {
  return parseDuration(NUMBER.test(text.trim()) ? `${text.trim()}s` : text.replace(/M\s*$/, "m"));
}

/**
 * A whole number from `min` to `max`, also as in `10,000`.
 * @throws QdfsError BAD_USAGE with the name of the flag
 */
export function parseCount(text: string, flag: string, min: number, max: number = Number.MAX_SAFE_INTEGER): number {
  const value = /^\s*(?:\d{1,16}|[1-9]\d{0,2}(?:[,_]\d{3}){1,5})\s*$/.test(text) ? Number(text.replace(/[,_]/g, "")) : Number.NaN;
  if (value >= min && value <= max) return value;
  const bounds = max === Number.MAX_SAFE_INTEGER ? `of at least ${min}` : `from ${min} to ${max}`;
  throw new QdfsError("BAD_USAGE", `${flag} takes a whole number ${bounds}, not ${JSON.stringify(text)}`, { flag, value: text });
}

/** The value of decimal digits, and NaN for any other text. `Number` would also read `0x10`, `1e2`, and nothing as 0. */
export function wholeNumber(text = ""): number {
  return /^\s*\+?\d+\s*$/.test(text) ? Number(text) : Number.NaN;
}

/** The longest name that the DNS allows. */
const HOST_CHARS_MAX = 253;

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

/**
 * `127.0.0.1:7000`, `node-3.example:7000` or `[::1]:7000`.
 * @throws QdfsError BAD_USAGE
 */
export function parseAddress(text: string): HostPort {
  const match = /^(?:\[([0-9a-f:.]+)\]|([\w.-]+)):(\d{1,5})$/i.exec(text.trim());
  const host = match?.[1] ?? match?.[2];
  const port = Number(match?.[3]);
  if (host === undefined || !(port >= 1 && port <= 65_535)) {
    throw notAnAddress(text);
  }
  return { host, port };
}

/** What stands before an `@` is a token or a password, and is not shown. */
function notAnAddress(text: string): QdfsError {
  return refusal(text.replace(/^.*@/s, "…@"), "is not an address; write HOST:PORT, as in 127.0.0.1:7000");
}

/**
 * An address as people type it: also as a URL, or without a port. The result is `HOST:PORT`.
 * @throws QdfsError BAD_USAGE
 */
export function parseTypedAddress(text: string, portDefault: number): string {
  const bare = text.trim().replace(/^(?:https?|grpc|tcp):\/\/([^/]*)\/?$/i, "$1");
  const bracketed = URL.canParse(`http://[${bare}]`) && !/:\d{4}$/.test(bare) ? `[${bare}]` : bare; // ::1:7000 may have a port
  // A number alone is a port, and a long word with capitals is a piece of a secret. Neither is looked up as a name.
  const isHost = /^(?:\[.*\]|[^:]+)$/.test(bracketed) && !/^\d+$|^(?=.*[A-Z])[\w-]{20,}$/.test(bare);
  const address = isHost ? `${bracketed}:${portDefault}` : bracketed;
  if (!isAddress(address)) throw notAnAddress(/^[\w-]{20,}$/.test(bare) ? `${bare.slice(0, 6)}…` : text);
  const { host, port } = parseAddress(address);
  return formatAddress(host, port);
}

export function isAddress(text: string): boolean {
  try {
    return parseAddress(text).host.length <= HOST_CHARS_MAX;
  } catch (error) {
    if (!isOperatingFailure(error)) throw error;
    return false;
  }
}

/** True for an address of this machine that others cannot use. */
export function isLoopback(host: string): boolean {
  return host === "localhost" || host === "::1" || /^(?:::ffff:)?127\./.test(host);
}

/** A socket that listens on `::` shows an IPv4 address as `::ffff:192.0.2.1`. */
export function withoutMapping(address: string): string {
  return address.startsWith("::ffff:") && address.includes(".") ? address.slice("::ffff:".length) : address;
}

/** True for a valid name of a zone or host, which may be empty. */
export function isZone(text: string): boolean {
  return text.length <= ZONE_CHARS_MAX && !/\p{Cc}/u.test(text);
}

/** The inverse of parseAddress. An IPv6 host gets its brackets. */
export function formatAddress(host: string, port: number): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

export const SUPERNODE_PORT = 7000;
/** Room for the addresses of the largest cluster. */
const ADDRESSES_CHARS_MAX = 65_536;

/**
 * Parses `A[,B…]` into at least one checked and normalised address. For a secure cluster the text is a token, which stays in
 * front of the first address. Line breaks in a token, as from an email, are removed. @throws QdfsError BAD_USAGE. The message
 * does not show the token
 */
export function parseAddresses(text: string, portDefault = SUPERNODE_PORT): readonly string[] {
  if (text.length > ADDRESSES_CHARS_MAX)
    throw new QdfsError("BAD_USAGE", `a list of addresses has at most ${formatCount(ADDRESSES_CHARS_MAX)} characters`);
  // qdfs prints tokens as assignments, and people copy the whole line.
  const value = text.replace(/^\s*(?:export )?QDFS_\w+=(?=["']?qdfs1-)/, "");
  const [, secret = "", list = ""] = /^(qdfs1-[\w\s-]+@)?(.*)$/s.exec(stripQuotes(value)) ?? [];
  const token = secret.replace(/\s/g, "");
  if (/^qdfs1-[\w\s-]{20,}$/.test(list))
    throw new QdfsError("BAD_USAGE", "this is only a part of a token. A token looks like qdfs1-…@HOST:PORT; copy all of it");
  if (list.includes("@")) throw notAnAddress(list);
  if (token === "" && /https:/i.test(list))
    throw new QdfsError("BAD_USAGE", "only a secure cluster uses TLS. Give its token, which looks like qdfs1-…@HOST:PORT");
  const parts = list.split(/[,;\n]/).filter((part) => part.trim() !== "");
  if (parts.length === 0) throw notAnAddress(token + list);
  return parts.map((part, index) => `${index === 0 ? token : ""}${parseTypedAddress(part, portDefault)}`);
}

/** `0 B`, `999 B`, `4.0 KiB`, `1.5 GiB`. */
export function formatSize(bytes: number): string {
  let value = bytes;
  for (const unit of ["B", "KiB", "MiB", "GiB", "TiB"]) {
    if (value < 1024 || unit === "TiB") return unit === "B" ? `${value} B` : `${value.toFixed(value < 100 ? 1 : 0)} ${unit}`;
    value /= 1024;
  }
  return `${bytes} B`;
}

/** `64 KiB`: for sizes that are usually whole numbers. */
export function formatRoundSize(bytes: number): string {
  return formatSize(bytes).replace(".0 ", " ");
}

/** `0.8 ms`, `12 ms`, `3.4 s`, `2 min 5 s`, `1 h 30 min`, `7 d`. */
export function formatDuration(ms: number): string {
  if (ms < 10) return `${ms.toFixed(1)} ms`;
  if (ms < 1_000) return `${Math.round(ms)} ms`;
  if (ms < 60_000) return `${(ms / 1_000).toFixed(1)} s`;
  const seconds = Math.round(ms / 1_000);
  if (seconds < HOUR_SEC) return twoUnits(seconds, [60, "min"], [1, "s"]);
  if (seconds < DAY_SEC) return twoUnits(seconds, [HOUR_SEC, "h"], [60, "min"]);
  return twoUnits(seconds, [DAY_SEC, "d"], [HOUR_SEC, "h"]);
}

const HOUR_SEC = 3_600;
const DAY_SEC = 24 * HOUR_SEC;

/** `2 min 5 s`, `7 d`; a remainder of the smaller unit is cut off. */
function twoUnits(seconds: number, [large, largeName]: [number, string], [small, smallName]: [number, string]): string {
  const rest = Math.floor((seconds % large) / small);
  return `${Math.floor(seconds / large)} ${largeName}${rest > 0 ? ` ${rest} ${smallName}` : ""}`;
}

/** A suspicion level (cluster/health/phi-detector.ts): `0`, `2.3`, `17`, up to `99`. */
export function formatPhi(phi: number): string {
  if (phi < 0.05) return "0";
  return phi < 10 ? phi.toFixed(1) : `${Math.min(99, Math.round(phi))}`;
}

/** `1,234,567` */
export function formatCount(count: number): string {
  return count.toLocaleString("en-US");
}

/** `1 chunk`, `5,000 chunks` */
export function formatMany(count: number, noun: string): string {
  return `${formatCount(count)} ${noun}${count === 1 ? "" : "s"}`;
}

/** `1 copy`, `3 copies` */
export function formatCopies(count: number): string {
  return `${formatCount(count)} ${count === 1 ? "copy" : "copies"}`;
}

/** `1 file`, `5,000 files` */
export function formatFiles(count: number): string {
  return formatMany(count, "file");
}

/** Times in results, such as `modifiedAt`: ISO 8601 in UTC; null: never. */
export function isoTime(ms: number): string | null {
  return ms > 0 && ms <= DATE_MS_MAX ? new Date(ms).toISOString() : null;
}

/** A time for people: UTC, to the second. */
export function formatTime(ms: number): string {
  return (isoTime(ms) ?? "-").replace("T", " ").replace(/\.\d+Z$/, "Z");
}

/** Rounds to microseconds. */
export function roundedMs(ms: number): number {
  return Math.round(ms * 1000) / 1000;
}

/** As in `30d`. The text is not rounded, so `parseDuration` gives the same duration back. */
export function formatExactDuration(ms: number): string {
  const units = Object.entries({ d: DAY_MS, h: 3_600_000, m: 60_000, s: 1_000 });
  const [unit, unitMs] = units.find(([, one]) => ms % one === 0) ?? ["ms", 1];
  return `${ms / unitMs}${unit}`;
}

/** The share of the files that is in `some` of `all` partitions, for people who need not know partitions. */
export function formatShareOfFiles(some: number, all: number): string {
  if (some === 0) return "no files";
  return some >= all ? "all files" : `about ${Math.min(99, Math.ceil((100 * some) / all))}% of the files`;
}
