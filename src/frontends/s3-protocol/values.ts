/** Reads the values of headers, parameters and XML elements. */
import { invalidValue } from "./s3-error.ts";

/**
 * One of the choices, however the client writes upper and lower case. Undefined: it sent none.
 * @throws S3Error InvalidArgument
 */
export function oneOf<Choice extends string>(
  name: string,
  text: string | undefined,
  choices: readonly Choice[],
): Choice | undefined {
  if (text === undefined || text === "") return undefined;
  const choice = choices.find((one) => one.toLowerCase() === text.trim().toLowerCase());
  if (choice === undefined) throw invalidValue(name, text);
  return choice;
}

/** Reads a boolean, which XML Schema also allows to be 1 or 0. False if it is absent. @throws S3Error InvalidArgument */
export function isTrue(name: string, text: string | undefined): boolean {
  const value = oneOf(name, text, ["true", "1", "false", "0"]);
  return value === "true" || value === "1";
}

/** Whether an If-Match or If-None-Match header stands for every ETag. Some libraries put quotes around any value. */
export function isWildcard(condition = ""): boolean {
  return ["*", '"*"'].includes(condition.trim());
}

/** As `timeIn`. @throws S3Error InvalidArgument */
export function parseTime(name: string, text: string): number {
  const ms = timeIn(text);
  if (ms === undefined) throw invalidValue(name, text);
  return ms;
}

/** A time in ISO 8601, which is UTC unless it says otherwise, or as in HTTP. Undefined: there is no such time. */
export function timeIn(text: string): number | undefined {
  const [, day, time = "T00:00", zone = "Z"] = /^(\d{4}-\d\d-\d\d)(T[\d:.]+)?(Z|[+-]\d\d:?\d\d)?$/.exec(text.trim()) ?? [];
  const ms = Date.parse(day === undefined ? text : `${day}${time}${zone}`);
  // Date.parse takes 30 February for 2 March.
  const httpDay = Number(/^\w{3}, (\d\d?)\b.* GMT$/.exec(text)?.[1]);
  const exists = day === undefined ? new Date(ms).getUTCDate() === httpDay : new Date(day).toJSON()?.startsWith(day);
  return Number.isNaN(ms) || !exists ? undefined : ms;
}
