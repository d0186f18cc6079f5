/** Settings that have outlived the directory of their bucket, and what users are told about them. */
import { shellCommand } from "../base/shell.ts";
import { oneLine } from "../base/text.ts";

export interface LeftoverBucket {
  readonly name: string;
  /** The labels of the settings that are in force. */
  readonly settings: readonly string[];
  /** New files under this name may be public, or may expire. */
  readonly endangersFiles: boolean;
  /** It has versioning or `--keep`, so `qdfs bucket rm` may refuse it. */
  readonly keepsVersions: boolean;
}

export function describeLeftover({ name, settings }: LeftoverBucket, dryRun: boolean): string {
  const state = dryRun ? "would be gone, but its settings would" : "is gone, but its settings";
  return `the bucket ${oneLine(name)} ${state} still apply to new files under that name: ${settings.join(", ")}`;
}

/** Commands with comments. `flags` select the cluster. */
export function leftoverRemedies({ name, keepsVersions }: LeftoverBucket, flags: readonly string[]): readonly string[] {
  if (!keepsVersions) return [shellCommand`qdfs bucket rm ${flags} ${name}   # deletes the settings`];
  const show = shellCommand`qdfs mkdir ${flags} ${`/${name}`}`;
  return [`${show}   # lists the bucket again; "qdfs bucket rm" deletes it only when it keeps no versions`];
}
