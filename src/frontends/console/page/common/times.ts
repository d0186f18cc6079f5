/** Times for people, in their own time zone. */
import { DAY_MS } from "../../../../core/base/units.ts";

const TIME: Intl.DateTimeFormatOptions = { hour: "2-digit", minute: "2-digit", hourCycle: "h23" };

function format(ms: number, options: Intl.DateTimeFormatOptions): string {
  return new Intl.DateTimeFormat("en-GB", options).format(ms);
}

/** `14:08:31` */
export function timeOfDay(ms: number): string {
  return format(ms, { ...TIME, second: "2-digit" });
}

/** `Today`, `Yesterday`, `Wednesday, 2 December` */
export function dayOf(ms: number): string {
  const midnight = new Date().setHours(0, 0, 0, 0);
  if (ms >= midnight) return "Today";
  return ms >= midnight - DAY_MS ? "Yesterday" : format(ms, { weekday: "long", day: "numeric", month: "long" });
}

/** `today, 14:01`, `yesterday, 18:05`, `2 Dec, 16:20`, `2 Dec 2024` */
export function when(ms: number): string {
  const [time, now] = [format(ms, TIME), Date.now()];
  const midnight = new Date(now).setHours(0, 0, 0, 0);
  if (ms >= midnight && ms < midnight + DAY_MS) return `today, ${time}`;
  if (ms >= midnight - DAY_MS && ms < midnight) return `yesterday, ${time}`;
  const isThisYear = new Date(ms).getFullYear() === new Date(now).getFullYear();
  if (isThisYear) return `${format(ms, { day: "numeric", month: "short" })}, ${time}`;
  return format(ms, { day: "numeric", month: "short", year: "numeric" });
}

/** `2026-12-01T09:00:00`, as a field for a date and time takes it. */
export function localTime(ms: number): string {
  return exactTime(ms).replace(" ", "T");
}

/** `2026-12-01 09:00:00` */
export function exactTime(ms: number): string {
  return new Date(ms).toLocaleString("sv");
}

/** Converts the times in a sentence of the server from UTC. The start of a period is rounded up, so that it is in the period. */
export function withLocalTimes(sentence: string): string {
  return sentence.replace(
    /\b(from|since|to) (\d{4}-[\d-]{5}T[\d:.]{12}Z)/g,
    (_, word: string, time: string) => `${word} ${exactTime(Date.parse(time) + (word === "to" ? 0 : 999))}`,
  );
}
