/** Finds the fields of a provisioning file in the histories of the record, which decide what a start applies. Pure. */
import { andList } from "../../core/base/text.ts";
import { type Claim, claimOf, type ProvisionRecord, standingOf } from "../../frontends/buckets/provision-record.ts";
import { type Entry, fieldsOf } from "./entries.ts";
import { type FieldName, shownPath } from "./outline.ts";

const NAMED_FIELDS_MAX = 10;

export interface Field extends Claim {
  readonly entry: Entry;
  readonly name: FieldName;
  readonly standing: ReturnType<typeof standingOf>;
  /** Whether the field was pruned, and no file has set it since. */
  readonly isPruned: boolean;
}

/** Pruning adds this value to the history of a field, so that every release takes the earlier values for replaced ones. */
export function prunedClaim(record: ProvisionRecord, { kind, name, field }: FieldName): Claim {
  return claimOf(record, kind, name, field, { isPruned: true });
}

export function statedFields(record: ProvisionRecord, entries: readonly Entry[], server: string | undefined): readonly Field[] {
  return entries.flatMap((entry) => {
    const claim = (field: string, value: unknown): Claim => claimOf(record, entry.kind, entry.name, field, value);
    // An entry that the file adds, or brings back, is applied as a whole.
    const isAllNew = server === undefined || standingOf(record, claim("absent", entry.values.absent), server) === "new";
    return [...fieldsOf(entry)].map(([field, value]): Field => {
      const own = claim(field, value);
      const name = { kind: entry.kind, name: entry.name, field };
      const standing = isAllNew ? "new" : standingOf(record, own, server);
      const isPruned = standing !== "latest" && standingOf(record, prunedClaim(record, name)) === "latest";
      return { ...own, entry, name, standing, isPruned };
    });
  });
}

export function someFields(fields: readonly FieldName[]): string {
  const more = fields.length > NAMED_FIELDS_MAX ? [`${fields.length - NAMED_FIELDS_MAX} more`] : [];
  return andList([...fields.slice(0, NAMED_FIELDS_MAX).map(shownPath), ...more]);
}
