/** Lists of the fields that files state, without their values. The provisioning record stores them as outlines. Pure. */
import type { Outline } from "../../frontends/buckets/provision-record.ts";
import { type Entry, fieldsOf } from "./entries.ts";

/** The field `absent` stands for the entry itself. */
export interface FieldName {
  readonly kind: string;
  readonly name: string;
  readonly field: string;
}

/** As in `buckets.photos.quota`. */
export function pathOf({ kind, name, field }: FieldName): string {
  return `${kind}.${name}.${field}`;
}

export function shownPath(field: FieldName): string {
  return pathOf(field).replace(/\.absent$/, "");
}

export function namesOf(entry: Entry): readonly FieldName[] {
  return [...fieldsOf(entry).keys()].map((field) => ({ kind: entry.kind, name: entry.name, field }));
}

/** Each field of the outlines, once. */
export function namesIn(...outlines: readonly (Outline | undefined)[]): readonly FieldName[] {
  const entries = outlines.flatMap((outline) => outline ?? []);
  const all = entries.flatMap(([kind, name, fields]) => fields.map((field) => ({ kind, name, field })));
  return [...new Map(all.map((one) => [pathOf(one), one])).values()];
}

export function outlineOf(fields: readonly FieldName[]): Outline {
  const entries = new Map<string, Outline[number]>();
  for (const { kind, name, field } of fields) {
    const entry = entries.get(`${kind} ${name}`) ?? [kind, name, []];
    entry[2].push(field);
    entries.set(`${kind} ${name}`, entry);
  }
  return [...entries.values()];
}

/** Returns a function that says whether a field is one of these. */
export function among(fields: readonly FieldName[]): (field: FieldName) => boolean {
  const paths = new Set(fields.map(pathOf));
  return (field) => paths.has(pathOf(field));
}

/** A key as TOML needs it. */
export function formatKey(key: string): string {
  return /^[\w-]+$/.test(key) ? key : JSON.stringify(key);
}
