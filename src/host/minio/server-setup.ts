/** What the check of MinIO's stored settings knows about the server that takes over. */
import type { Environment } from "../local/small-file.ts";
import type { Services } from "./bucket-services.ts";
import { DEFAULT_TARGET } from "./setting-words.ts";

export interface ServerSetup extends Services {
  /** As in MinIO, each variable takes precedence over the stored setting of the same name. */
  readonly variables?: Environment | undefined;
  /** Why a server would refuse these variables. */
  readonly problemsOf?: ((variables: Environment) => readonly string[]) | undefined;
}

/** The settings of one target, provider or directory, as `mc admin config set` has stored them. */
export type StoredSettings = ReadonlyMap<string, string>;

export function variableOf(subsystem: string, target: string, setting: string): string {
  return `MINIO_${subsystem}_${setting}`.toUpperCase() + (target === DEFAULT_TARGET ? "" : `_${target}`);
}

/** The name that `mc admin config` takes. */
export function configNameOf(subsystem: string, target: string): string {
  return target === DEFAULT_TARGET ? subsystem : `${subsystem}:${target}`;
}
