/** Dates as people type them. `Date.parse` takes 30 February for 2 March, and some forms for UTC but others for local time. */
import { QdfsError } from "./errors.ts";
import { DAY_MS, MINUTE_MS } from "./units.ts";

const DAY = /^(\d{4})[-/.](\d\d?|[a-z]{3,9})(?:[-/.](\d\d?))?(?=$|[t\s_z])/;
const TIME = /^(?:(?:t|_|\s+)(\d\d?)(?::(\d\d)(?::(\d\d)(?:[.,](\d+))?)?)?\s*([ap]m)?)?\s*(.*)$/s;
const OFFSET = /^(?:z|utc?|gmt)?(?:([+-])([01]?\d|2[0-3])(?::?([0-5]\d))?)?$/;
const MONTHS = "january february march april may june july august september october november december".split(" ");
/** The zones that mail and JavaScript know by name, in hours behind UTC. */
const ZONES = new Map(Object.entries({ edt: 4, est: 5, cdt: 5, cst: 6, mdt: 6, mst: 7, pdt: 7, pst: 8 }));

/**
 * `2026-12-01`, `2026/12/01 9:00 pm`, `2026-12` or `2026-12-01T09:00:30+01:00`, in ms since the Unix epoch. Without a zone it is
 * local time. Undefined: the text does not begin like a date.
 * @throws QdfsError BAD_USAGE: there is no such time, or there are two
 */
export function parseDate(text: string): number | undefined {
  const refusal = (why: string) => new QdfsError("BAD_USAGE", `${JSON.stringify(text)} ${why}`, { value: text });
  if (/^\d\d?[-/.]\d\d?[-/.]\d\d/.test(text)) throw refusal("is ambiguous; write year, month and day, as in 2026-12-01");
  const lower = text.toLowerCase();
  const [date, year, name = "", day = "1"] = DAY.exec(lower) ?? [];
  if (date === undefined) return undefined;
  const [, hour, minute = "0", second = "0", fraction = "0", half, zone = ""] = TIME.exec(lower.slice(date.length)) ?? [];
  const month = /\d/.test(name) ? Number(name) - 1 : MONTHS.findIndex((one) => one.startsWith(name));
  const midnight = new Date(Date.UTC(Number(year), month, Number(day)));
  if (midnight.getUTCFullYear() !== Number(year) || midnight.getUTCMonth() !== month)
    throw refusal("is not a day of the calendar");

  const hours = half === undefined ? Number(hour ?? 0) : (Number(hour) % 12) + (half === "pm" ? 12 : 0);
  const sinceMs = ((hours * 60 + Number(minute)) * 60 + Number(second)) * 1000 + Number(fraction.padEnd(3, "0").slice(0, 3));
  if (sinceMs > DAY_MS || Number(minute) > 59 || Number(second) > 59 || (half !== undefined && Number(hour) > 12))
    throw refusal("is not a time of day");
  const clockMs = midnight.getTime() + sinceMs;

  if (zone !== "") {
    const aheadMs = offsetMs(zone);
    if (aheadMs === undefined) throw refusal("is not a date; write it as in 2026-12-01T09:00, 2026-12-01T09:00Z or …+01:00");
    return clockMs - aheadMs;
  }
  const clock = Temporal.Instant.fromEpochMilliseconds(clockMs).toZonedDateTimeISO("UTC").toPlainDateTime();
  const local = clock.toZonedDateTime(Temporal.Now.timeZoneId());
  // Where summer time begins at midnight, the day begins an hour later.
  if (hour === undefined) return local.epochMilliseconds;
  const isSkipped = !clock.equals(local.toPlainDateTime());
  if (!isSkipped && local.equals(clock.toZonedDateTime(local.timeZoneId, { disambiguation: "later" })))
    return local.epochMilliseconds;
  const why = isSkipped ? "was skipped" : "came twice";
  throw refusal(`${why} when the clocks were changed; add the offset from UTC, as in +01:00`);
}

/** How far a zone is ahead of UTC. */
function offsetMs(zone: string): number | undefined {
  const hoursBehind = ZONES.get(zone);
  if (hoursBehind !== undefined) return -hoursBehind * 60 * MINUTE_MS;
  const [found, sign, hours = "0", minutes = "0"] = OFFSET.exec(zone) ?? [];
  return found === undefined ? undefined : (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * MINUTE_MS;
}
