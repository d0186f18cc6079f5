/** A provisioned store, and the random steps by which servers, commands and people change who has access to it. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { provisionAtStart } from "../../../src/cli/provisioning/at-start.ts";
import { parseDeclaration } from "../../../src/cli/provisioning/declaration.ts";
import { readSource } from "../../../src/cli/provisioning/source.ts";
import { isExpected, messageOf } from "../../../src/core/base/errors.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { importUsers } from "../../../src/frontends/iam/gains/import-users.ts";
import { describeAccess } from "../../../src/frontends/iam/gains/report.ts";
import type { AccessKey } from "../../../src/frontends/iam/keys/open-keys.ts";
import { UserAdministration } from "../../../src/frontends/iam/users/administration.ts";
import { type RestoreOptions, restoreStore } from "../../../src/host/backup/restore/restore.ts";
import type { Source } from "../../../src/host/backup/restore/selection.ts";
import { applyDeclaration } from "../../../src/host/provisioning/apply.ts";
import { provision } from "../../../src/host/provisioning/provision.ts";
import { runtime } from "../../host/backup/restore/store.ts";
import { BUCKETS, EditedFile } from "./edited-file.ts";
import { startProvisioned } from "./store.ts";

/** The last bucket comes from `--bucket`, and the others from the file. */
export const ALL_BUCKETS = [...BUCKETS, "flag"];
export const KEYS_OF_OBJECTS = ["a", "dir/a"];

const NO_READS = JSON.stringify({ Statement: { Effect: "Deny", Action: "s3:GetObject", Resource: "arn:aws:s3:::*/dir/*" } });

type Folder = "server" | "laptop";

interface Declared {
  readonly text: string;
  readonly env: Record<string, string>;
  readonly publicRead: boolean | undefined;
}

/** The steps that must name their gains return what they print. A refusal is an outcome like any other. */
export class ChangedStore {
  store: Awaited<ReturnType<typeof startProvisioned>>;
  /** Every pair that has ever existed, by its secret. */
  readonly secrets = new Map<string, AccessKey>();
  readonly history: string[] = [];
  readonly file: EditedFile;
  /** Whether the server's file has an edit that no start has applied yet. */
  isEditPending = false;
  readonly #machines = new AsyncDisposableStack();
  readonly #editions: Declared[] = [];
  readonly #backups: Source[] = [];
  readonly #exports: Uint8Array[] = [];
  readonly #dir: string;
  readonly #isSecure: boolean;
  /** The server's file, variables and flag. */
  #mounted: Declared;

  constructor(seed: number, dir: string) {
    this.file = new EditedFile(seed);
    this.#dir = dir;
    this.#isSecure = seed % 2 === 0;
    this.#mounted = this.edit();
  }

  edit(): Declared {
    const { file } = this;
    for (let count = file.pick([1, 2, 4]); count > 0; count--) file.edit();
    for (const key of file.keys(0)) this.secrets.set(key.secretKey, key);
    this.#editions.push({ text: file.text, env: file.env, publicRead: file.pick([true, true, true, false, undefined]) });
    return this.#editions.at(-1);
  }

  pickOlderFile(): Declared {
    return this.file.pick(this.#editions);
  }

  async replaceMachine(): Promise<readonly string[]> {
    this.history.push("new machine");
    this.store = this.#machines.use(await startProvisioned({ isSecure: this.#isSecure }));
    return await this.restart();
  }

  async restart(declared = this.#mounted): Promise<readonly string[]> {
    const { text, env, publicRead } = declared;
    const title = declared === this.#mounted ? "unchanged restart" : "restart";
    this.#mounted = declared;
    const said = await this.#attempt(`${title}, flag ${publicRead}, ${Object.values(env)}: ${text}`, async (say) => {
      const [output, buckets] = [{ notice: say, warning: say }, [{ name: "flag", publicRead }]];
      // The gateway of a secure store starts as the single server, and declares no buckets.
      await provision(this.store.target, { buckets, source: { name: "machine" }, log: output });
      const start = { file: this.#write("server", text), env, server: "", targets: [], buckets, hasMirror: false, output };
      await provisionAtStart(runtime, this.store.address, start);
    });
    this.isEditPending = said.some((line) => /starts without|^refused/.test(line));
    return said;
  }

  /** `folder` says whether the command reads the server's own file, which is then edited, or a copy elsewhere. */
  runCommand({ text, env }: Declared, folder: Folder, options: { server?: string; dryRun: boolean }): Promise<readonly string[]> {
    if (folder === "server") {
      this.#mounted = { ...this.#mounted, text };
      this.isEditPending = true;
    }
    return this.#attempt(`provision on the ${folder} ${JSON.stringify(options)}, ${Object.values(env)}: ${text}`, async (say) => {
      const declaration = parseDeclaration(readSource(this.#write(folder, text), env), { env });
      await applyDeclaration(this.store.target, declaration, {
        ...options,
        reportAccess: (access) => describeAccess(access).forEach(say),
      });
    });
  }

  async save(): Promise<void> {
    this.history.push(`backup ${this.#backups.length}`);
    this.#backups.push(await this.store.save());
    this.#exports.push(await this.store.users.export());
  }

  pickBackup(): number {
    return this.file.pick([...this.#backups.keys()]);
  }

  restore(backup: number, options: RestoreOptions): Promise<readonly string[]> {
    return this.#attempt(`restore ${backup} ${JSON.stringify(options)}`, (say) =>
      restoreStore(this.store.target, this.#backups[backup], options, {
        warn: say,
        fail: (name, { code }) => say(`${code} ${name}`),
      }),
    );
  }

  importUsers(backup: number, dryRun: boolean): Promise<readonly string[]> {
    return this.#attempt(`user import ${backup}`, async (say) =>
      describeAccess((await importUsers(this.store.target, this.#exports[backup], { partial: true, dryRun })).access).forEach(
        say,
      ),
    );
  }

  async fill(bucket: string): Promise<void> {
    await Promise.all(KEYS_OF_OBJECTS.map((key) => this.store.client.put(`/${bucket}/${key}`, Buffer.from(key))));
  }

  async listObjects(bucket: string): Promise<readonly string[]> {
    return (await this.store.client.names(`/${bucket}/`, { after: `/${bucket}/` })).entries.map(({ name }) => name);
  }

  async recreateBucket(bucket: string): Promise<void> {
    await this.#attempt(`create ${bucket} again`, async () => {
      for (const path of await this.listObjects(bucket)) await this.store.client.remove(path);
      await this.store.s3.send("DELETE", `/${bucket}`);
      await this.store.s3.send("PUT", `/${bucket}`);
    });
  }

  async revokeEverything(): Promise<void> {
    const { client } = this.store.target;
    const users = new UserAdministration(client, runtime);
    for (const { name } of (await users.list()).users) await users.remove(name);
    for (const bucket of ALL_BUCKETS) await new Buckets(client, runtime).setPublicRead(bucket, false, "");
  }

  async changeByHand(): Promise<void> {
    const { client } = this.store.target;
    const users = new UserAdministration(client, runtime);
    const { user, key, bucket, policy } = this.#pickNames();
    const changes = {
      [`disable ${key}`]: () => users.setEnabled(key, false),
      [`enable ${key}`]: () => users.setEnabled(key, true),
      [`remove ${key}`]: () => users.remove(key),
      [`replace the secret of ${key}`]: () => users.setSecret(key, this.#drawSecret(key)),
      [`use the name ${user} again`]: () => users.remove(user).then(() => users.add(user, { secretKey: this.#drawSecret(user) })),
      [`deny ${user}`]: () => users.putPolicy("no-reads", NO_READS).then(() => users.attach({ user }, ["no-reads"])),
      [`attach ${policy} to ${user}`]: () => users.attach({ user }, [policy]),
      [`detach all from ${user}`]: async () =>
        users.detach({ user }, (await users.list()).users.find(({ name }) => name === user)?.policies ?? []),
      [`take ${user} out of the team`]: () => users.changeGroup("team", { remove: [user] }),
      [`put ${user} into the team`]: () => users.changeGroup("team", { add: [user] }),
      "disable the team": () => users.changeGroup("team", { isEnabled: false }),
      [`close ${bucket}`]: () => new Buckets(client, runtime).setPublicRead(bucket, false, ""),
      [`delete the policy of ${bucket}`]: () => this.store.s3.send("DELETE", `/${bucket}?policy`),
      [`fill ${bucket}`]: () => this.fill(bucket),
    };
    const [title, change] = this.file.pick(Object.entries(changes));
    await this.#attempt(`by hand: ${title}`, change);
  }

  /** Returns whether the command has succeeded. */
  async changeWithMc(): Promise<boolean> {
    const { user, bucket, policy } = this.#pickNames();
    const line = this.file.pick([
      () => `anonymous set ${this.file.pick(["download", "upload", "public"])} q/${bucket}${this.file.pick(["", "/dir"])}`,
      () => `anonymous set none q/${bucket}`,
      () => `admin user ${this.file.pick(["disable", "enable", "remove"])} q ${user}`,
      () => `admin user add q ${user} ${this.#drawSecret(user)}`,
      () => `admin user svcacct disable q ${user}-key`,
      () => `admin user svcacct add q ${user} --access-key ${user}-job --secret-key ${this.#drawSecret(`${user}-job`)}`,
      () => `admin policy attach q ${policy} --user ${user}`,
    ])();
    const { endpoint, accessKey, secretKey } = this.store.s3.gateway;
    const MC_HOST_q = endpoint.replace("//", `//${accessKey}:${secretKey}@`);
    const env = { PATH: process.env.PATH, HOME: this.#dir, MC_UPDATE: "off", MC_HOST_q };
    const child = Bun.spawn(["mc", ...line.split(" ")], { env, stdout: "ignore", stderr: "pipe" });
    this.history.push(`mc ${line} ${await child.stderr.text()}`);
    return (await child.exited) === 0;
  }

  #pickNames() {
    const { file } = this;
    const user = file.pick(["anna", "bert"]);
    const policy = file.pick(["readwrite", "no-deletes", "consoleAdmin"]);
    return { user, key: file.pick([user, `${user}-key`]), bucket: file.pick(ALL_BUCKETS), policy };
  }

  #drawSecret(accessKey: string): string {
    const secretKey = `hand-${this.secrets.size}-of-${accessKey}`;
    this.secrets.set(secretKey, { accessKey, secretKey });
    return secretKey;
  }

  #write(folder: Folder, text: string): string {
    mkdirSync(join(this.#dir, folder), { recursive: true });
    const path = join(this.#dir, folder, "store.toml");
    writeFileSync(path, text);
    return path;
  }

  async #attempt(title: string, step: (say: (text: string) => void) => Promise<unknown>): Promise<readonly string[]> {
    const said: string[] = [];
    try {
      await step((text) => void said.push(...text.split("\n")));
    } catch (error) {
      if (!isExpected(error)) throw error;
      said.push(`refused: ${messageOf(error)}`);
    }
    this.history.push(title, ...said.map((line) => `    ${line}`));
    return said;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#machines.disposeAsync();
  }
}
