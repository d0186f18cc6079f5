/** What the files of `--oidc` and `--ldap` share. Errors never show a value, because it may be a secret. */
import * as v from "valibot";
import { ignoreFailure, QdfsError } from "../../core/base/errors.ts";
import { parseDuration } from "../../core/base/units.ts";
import { PROVIDER_SESSION_MS_MAX } from "../../core/limits.ts";
import type { Table } from "../config/toml-file.ts";
import { nearestOf } from "../parsing/nearest.ts";

const SESSION_MS_MIN = 60_000;

export type Mistake = (why: string, key?: string) => QdfsError;
/** `takes` describes the valid values. */
type Setting<Value> = v.OptionalSchema<v.GenericSchema<unknown, Value>, undefined> & { readonly takes: string };
export type Values<Settings> = { readonly [Key in keyof Settings]?: Settings[Key] extends Setting<infer Value> ? Value : never };

export function setting<Schema extends v.GenericSchema>(schema: Schema, takes: string): Setting<v.InferOutput<Schema>> {
  return { ...v.optional(schema as v.GenericSchema<unknown, v.InferOutput<Schema>>), takes };
}

export const Text: v.GenericSchema<string> = v.pipe(v.string(), v.nonEmpty());
export const TEXT: Setting<string> = setting(Text, "a string that is not empty");
export const SWITCH: Setting<boolean> = setting(v.boolean(), "true or false, without quotes");
export const MAX_SESSION: Setting<number> = setting(
  v.pipe(Text, v.transform(durationMsIn), v.minValue(SESSION_MS_MIN), v.maxValue(PROVIDER_SESSION_MS_MAX)),
  'a duration from "1m" to "7d"',
);

/** `owner` names what the table describes, as in "a provider". */
export function settingsIn<Settings extends Readonly<Record<string, Setting<unknown>>>>(
  settings: Settings,
  table: Table,
  owner: string,
  mistake: Mistake,
): Values<Settings> {
  const parsed = v.safeParse(v.strictObject(settings), table);
  if (parsed.success) return parsed.output as Values<Settings>;
  const key = String(parsed.issues[0].path?.[0].key);
  const takes = new Map(Object.entries(settings)).get(key)?.takes;
  if (takes !== undefined) throw mistake(`${key} takes ${takes}`, key);
  const near = nearestOf(key.replaceAll("_", "-"), Object.keys(settings));
  throw mistake(`${owner} has no setting ${JSON.stringify(key)}${near === undefined ? "" : `. Did you mean ${near}?`}`, key);
}

/** The limit of MINIO_STS_DURATION. A move must not lengthen sessions. Durations of Go may have several parts, as in 1h30m. */
export function sessionMsMaxOf(duration: string | undefined): number {
  if (duration === undefined) return PROVIDER_SESSION_MS_MAX;
  const parts = /^([\d.]+[hms])+$/.test(duration) ? duration.split(/(?<=[hms])/) : [];
  const ms = parts.reduce((sum, part) => sum + durationMsIn(part), 0);
  if (ms === 0) throw new QdfsError("BAD_USAGE", "MINIO_STS_DURATION must be a duration such as 12h");
  return Math.min(ms, PROVIDER_SESSION_MS_MAX);
}

/** Returns 0 if the text is not a duration. */
function durationMsIn(text: string): number {
  try {
    return parseDuration(text);
  } catch (error) {
    return ignoreFailure(error) ?? 0;
  }
}
