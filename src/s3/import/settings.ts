/** Copies the settings of a bucket of another S3 service: versioning, object lock and lifecycle rules. */

import { codeOf, messageOf, QdfsError } from "../../base/errors.ts";
import { ROOT } from "../../base/path.ts";
import { BucketError } from "../../buckets/bucket-error.ts";
import { Buckets } from "../../buckets/buckets.ts";
import type { Client } from "../../client/client.ts";
import type { LifecycleRule } from "../../cluster/lifecycle.ts";
import type { Runtime } from "../../ports.ts";
import { rulesIn } from "../gateway/lifecycle.ts";
import { objectLockIn } from "../gateway/object-lock.ts";
import type { XmlNode } from "../parse-xml.ts";
import { S3Error } from "../s3-error.ts";
import { refusalIn } from "./connection.ts";
import { pathOf, type Scope } from "./pairing.ts";
import type { RemoteBucket, SettingName } from "./remote-bucket.ts";

export interface SettingsImportParts extends Scope {
  readonly client: Client;
  readonly runtime: Pick<Runtime, "clock" | "timers">;
  readonly remote: RemoteBucket;
  readonly by: string;
  /** Change nothing. */
  readonly dryRun: boolean;
  /** Called with what cannot be copied, and why. */
  readonly onSkipped: (what: string) => void;
}

const WRONG_KEY_CODES: readonly unknown[] = ["InvalidAccessKeyId", "SignatureDoesNotMatch"];

export class SettingsImport {
  readonly #parts: SettingsImportParts;
  readonly #buckets: Buckets;
  #versioning: string | undefined;

  constructor(parts: SettingsImportParts) {
    this.#parts = parts;
    this.#buckets = new Buckets(parts.client, parts.runtime);
  }

  /** Runs before the first object is copied. Returns whether all versions can be copied. @throws QdfsError BAD_USAGE */
  async begin(): Promise<boolean> {
    const { by, dryRun } = this.#parts;
    this.#versioning = (await this.#read("versioning", "old versions are not copied"))?.textOf("Status");
    if (this.#versioning !== "Enabled" && this.#versioning !== "Suspended") return false;
    if (dryRun) return true;
    const bucket = await this.#bucket();
    await this.#buckets.setVersioning(bucket, true, by);
    const lock = await this.#read("object-lock", "the default lock is not copied");
    // Existing object lock settings of the target bucket are kept.
    if (lock !== undefined) await this.#buckets.setObjectLock(bucket, (own = objectLockIn(lock)) => own, by);
    return true;
  }

  /** Runs after the last object. */
  async finish(): Promise<void> {
    const { by, directory, dryRun } = this.#parts;
    if (dryRun) return;
    // The bucket must exist even if it has no objects.
    if (directory !== ROOT) await this.#bucket();
    await this.#copyRules();
    if (this.#versioning === "Suspended") await this.#buckets.setVersioning(await this.#bucket(), false, by);
  }

  async #copyRules(): Promise<void> {
    const { by, onSkipped } = this.#parts;
    const why = "the lifecycle rules are not copied";
    const stored = await this.#read("lifecycle", why);
    if (stored === undefined) return;
    try {
      const lifecycle = this.#translated(rulesIn(stored));
      await this.#buckets.changeEverywhere(await this.#bucket(), (own) => (own.lifecycle.length > 0 ? {} : { lifecycle }), by);
    } catch (error) {
      if (!(error instanceof S3Error || error instanceof BucketError) && codeOf(error) !== "BAD_USAGE") throw error;
      onSkipped(`${why}: ${messageOf(error)}`);
    }
  }

  /** The rules for the imported objects, with the names that the objects have here. */
  #translated(rules: readonly LifecycleRule[]): readonly LifecycleRule[] {
    const { prefix } = this.#parts;
    const keyHere = (key: string) => pathOf(this.#parts, key).split("/").slice(2).join("/");
    return rules
      .filter((rule) => rule.prefix.startsWith(prefix) || prefix.startsWith(rule.prefix))
      .map((rule) => ({ ...rule, prefix: keyHere(rule.prefix.startsWith(prefix) ? rule.prefix : prefix) }));
  }

  /** The bucket of the directory, which is made if it does not exist. @throws QdfsError BAD_USAGE */
  async #bucket(): Promise<string> {
    const { directory, by } = this.#parts;
    const [, bucket = ""] = directory.split("/");
    if (bucket === "") throw new QdfsError("BAD_USAGE", "only buckets have such settings: choose a TARGET below /");
    await this.#buckets.makeDirectory(bucket, by);
    return bucket;
  }

  /** A setting of the remote bucket. Undefined: it has none, or it cannot be read. */
  async #read(name: SettingName, why: string): Promise<XmlNode | undefined> {
    try {
      return await this.#parts.remote.setting(name);
    } catch (error) {
      // Some services lack this setting, and some access keys may not read it. Any other failure would happen again.
      const { status = 0, s3Code } = refusalIn(error);
      if (![403, 405, 501].includes(status) || WRONG_KEY_CODES.includes(s3Code)) throw error;
      this.#parts.onSkipped(`${why}: ${messageOf(error)}`);
      return undefined;
    }
  }
}
