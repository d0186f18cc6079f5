/** A store with a gateway in this process, which can be saved and restored. */
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { administratorOf } from "../../../../src/cli/administration/administrator.ts";
import { serveUpS3 } from "../../../../src/cli/serve/up-s3.ts";
import { Buckets } from "../../../../src/frontends/buckets/buckets.ts";
import type { AccessKey } from "../../../../src/frontends/iam/keys/open-keys.ts";
import { S3Keys } from "../../../../src/frontends/iam/keys/s3-keys.ts";
import type { ProviderConfig } from "../../../../src/frontends/iam/oidc/config.ts";
import { UserAdministration } from "../../../../src/frontends/iam/users/administration.ts";
import type { TargetOptions } from "../../../../src/frontends/s3/notifications/target.ts";
import { Backup } from "../../../../src/host/backup/format/backup.ts";
import { type RestoreOptions, restoreStore } from "../../../../src/host/backup/restore/restore.ts";
import type { Source } from "../../../../src/host/backup/restore/selection.ts";
import { BackupLock } from "../../../../src/host/backup/save/lock.ts";
import { saveStore } from "../../../../src/host/backup/save/save.ts";
import { DirectoryTarget } from "../../../../src/host/backup/target/directory-target.ts";
import { ServedS3 } from "../../../frontends/s3/served.ts";

export const runtime = realRuntime("quiet");

interface StoreOptions {
  readonly isSecure?: boolean;
  readonly isEncrypted?: boolean;
  readonly providers?: readonly ProviderConfig[];
  readonly targets?: readonly TargetOptions[];
}

export async function startStore({ isSecure, isEncrypted, targets, providers }: StoreOptions = {}) {
  const addresses: string[] = [];
  const serveSecure = (token: string) => {
    addresses[0] = token;
    return serveUpS3(runtime, token, 0);
  };
  const s3 = await ServedS3.start({ targets, providers }, isSecure ? serveSecure : undefined, { isEncrypted });
  const { client } = s3;
  const admin = administratorOf(client, addresses, runtime);
  let backup: Backup | undefined;
  return {
    s3,
    client,
    admin,
    /** The address of the cluster, or the token of its administrator. */
    address: addresses[0] ?? client.map.supernodes[0],
    buckets: new Buckets(client, runtime),
    keys: new S3Keys(client, runtime),
    users: new UserAdministration(client, runtime),
    text: async (path: string) => Buffer.from((await client.read(path)).bytes).toString(),

    /** Sends a request with the root key, and requires that it succeeds. */
    async ok(...request: Parameters<ServedS3["send"]>) {
      const answer = await s3.send(...request);
      if (answer.status >= 300) throw new Error(`${request[0]} ${request[1]}: ${answer.text}`);
      return answer;
    },

    /** Without a key, the request is anonymous. */
    async status(key: AccessKey | undefined, method: string, path: string, body?: string): Promise<number> {
      const answer = await s3.as(key).send(method, path, { body, signsBody: true });
      await answer.arrayBuffer();
      return answer.status;
    },

    async save(request: { adopts?: boolean; accepts?: boolean; excludes?: readonly string[] } = {}): Promise<Source> {
      const target = new DirectoryTarget(join(s3.root, "backup"));
      if (backup === undefined) {
        const keyFile = join(s3.root, "backup.key");
        writeFileSync(keyFile, randomBytes(32), { mode: 0o600 });
        await target.create();
        backup = await Backup.create(target, keyFile);
      }
      const ignore = () => {};
      const reports = { progress: { advance: ignore, spare: ignore, expect: ignore }, warn: ignore, onProblem: ignore };
      const lock = new BackupLock(target, runtime.timers);
      const { generation } = await saveStore({
        client,
        runtime,
        backup,
        lock,
        keepMs: 0,
        adopts: false,
        accepts: true,
        ...request,
        ...reports,
      });
      return { backup, generation };
    },

    async restore(source: Source, options: RestoreOptions = {}) {
      const [failures, warnings]: [string[], string[]] = [[], []];
      const result = await restoreStore(admin, source, options, {
        fail: (name, { code }) => failures.push(`${code} ${name}`),
        warn: (text) => warnings.push(text),
      });
      return { ...result, failures: failures.sort(), warnings: warnings.join("\n") };
    },

    [Symbol.asyncDispose]: () => s3[Symbol.asyncDispose](),
  };
}

export type Store = Awaited<ReturnType<typeof startStore>>;
