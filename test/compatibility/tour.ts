/**
 * Command lines whose exit codes and JSON fields are part of the surface. Each is its own name in released/, so add lines, and
 * change none. A line with a usage error adds nothing, so its entries are missed.
 */
import { mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Exit } from "../../src/core/base/errors.ts";
import { endWithThisProcess } from "../../src/tools/children.ts";
import { freePort } from "../../src/tools/free-port.ts";
import type { LocalCluster } from "../../src/tools/local-cluster.ts";
import { canMount, MountPoint } from "../frontends/mount/harness.ts";
import { bytesOf, readLines, scratch, until } from "../support/harness.ts";
import { fieldsOf, type Surface } from "./surface.ts";

/** Gives repairs something to find: dn-2 loses its copies. */
export function removeChunks(cluster: LocalCluster): void {
  for (const entry of readdirSync(join(cluster.dir, "dn2/chunks"), { recursive: true, withFileTypes: true }))
    if (entry.isFile()) rmSync(join(entry.parentPath, entry.name));
}

interface RunOptions {
  /** Its name in the surface, if the line is not always the same. */
  readonly shown?: string;
  readonly env?: Readonly<Record<string, string>>;
  /** It is meant to be a usage error. */
  readonly isWrong?: boolean;
}

export class Tour {
  readonly #surface: Surface;
  readonly #cluster: LocalCluster;

  constructor(surface: Surface, cluster: LocalCluster) {
    this.#surface = surface;
    this.#cluster = cluster;
  }

  async files(): Promise<void> {
    const { dir } = this.#cluster;
    mkdirSync(join(dir, "tree"));
    writeFileSync(join(dir, "tree/small"), "text");
    writeFileSync(join(dir, "big"), bytesOf(100_000));
    await this.#all(`
      put ~/tree/small /a; put ~/tree/small a --if-version 1; put ~/big /big; put -r ~/tree /tree; mkdir /empty
      put ~/big /a --if-absent; put ~/big /a --if-version 9; put ~/missing /a; put ~/tree/small /a/below
      get /a ~/got; get -r /tree ~/got-tree; get /missing ~/got
      stat /big; stat /a@9; versions /a; restore /a@1; cp /a /b; mv /b /c; rm /c; rm /missing; trash
      put -r ~/tree /gone; rm -r /gone; ls /; ls /missing; du /; du /missing; du --reclaimable; find /tree; tree /tree
      sync ~/tree qdfs:/synced; diff /tree /empty; cp -r /tree /copy; bucket set tree --quota 1GiB; bucket ls`);
    await this.#all(`
      bucket create made; bucket set made --trash off; bucket rm made; purge / --dry-run; purge /gone; ls -l /tree
      storage; storage set 2+1 --accept-risk --dry-run; storage set copies; weights size --dry-run; secret
      storage compress on; storage compress off`);
    for (const line of ["unknown", "get /tree ~/got", "stat /a --unknown", "stat /a/../b"])
      await this.run(line, { isWrong: true });
    await this.#first("watch /tree --after start", (row) => "path" in row);
  }

  async operation(): Promise<void> {
    await this.#cluster.waitFor(({ garbage }) => garbage !== null);
    await this.#all(`
      status; nodes; top; events; quorum show; quorum set n=3,w=3,r=1 --dry-run; explain get /a; explain put /a
      backup --map-only ~/backup; restore-backup ~/backup --data ~/restored; scrub --show`);
    await this.#cluster.ok(["repair"]); // a put returns when two of three replicas have the file
    for (const line of ["repair /big", "repair --node dn-2", "scrub --node dn-2 --until-done"]) {
      removeChunks(this.#cluster);
      await this.run(line);
      await this.#cluster.ok(["repair", "/big"]);
    }
  }

  async users(): Promise<void> {
    const Statement = [{ Effect: "Allow", Action: "s3:GetObject", Resource: "arn:aws:s3:::tree/*" }];
    writeFileSync(join(this.#cluster.dir, "policy"), JSON.stringify({ Version: "2012-10-17", Statement }));
    await this.#all(`
      user policy reading ~/policy; user add anna --policy reading; user group staff --add anna; user key anna --ttl 90d
      user ls; user show anna; user can anna GetObject tree/small; user can anna PutObject tree/small; user secret anna
      bucket access tree; provision --bucket provided; bucket set provided --strict on; bucket set provided --leading-slashes drop
      user export ~/users; user disable anna; user rm anna; user import ~/users --dry-run`);
    // No directory listens there, because the quick tests must run without an installed server.
    const directory = `address = "127.0.0.1:${await freePort()}"\nuser-bases = ["dc=example"]\nuser-filter = "(uid=%s)"\n`;
    writeFileSync(join(this.#cluster.dir, "ldap.toml"), directory);
    await this.run("user ldap anna --ldap ~/ldap.toml");
  }

  async backups(): Promise<void> {
    // A backup may not lie inside the cluster's directory.
    using outside = scratch();
    const env = { QDFS_BACKUP_KEY_FILE: join(outside.path, "key") };
    const lines = ["--init --to", "--to", "--list", "--verify", "--keep 90d --expire"].map((flags) => `backup ${flags} TARGET`);
    for (const shown of [...lines, "restore-backup --from TARGET /tree --into /recovered"])
      await this.run(shown.replace("TARGET", join(outside.path, "saved")), { shown, env });
    await this.#all("backup --to ~/missing; backup --list ~/missing; restore-backup --activate; confirm-restore");
  }

  /** `env` has the key for the S3 service at `endpoint`, which has the bucket `tree`. */
  async mirror(endpoint: string, env: RunOptions["env"]): Promise<void> {
    const { binary } = this.#cluster;
    const command = [binary, "mirror", `${endpoint}/tree`, "mirrored"];
    const child = Bun.spawn(command, { env: { ...this.#cluster.env, ...env }, stdout: "ignore", stderr: "ignore" });
    endWithThisProcess(child);
    const isComplete = async () => (await this.#cluster.run(["mirror", "status"])).stdout.includes("complete as of");
    await until(isComplete, "the mirror has copied the bucket");
    for (const line of ["mirror status", "mirror verify mirrored"]) await this.run(line, { env });
    child.kill("SIGTERM");
    await child.exited;
    await this.run("mirror end mirrored");
  }

  /** Sends requests without a key to the gateway at `endpoint`, until the trace has shown one. */
  async trace(endpoint: string): Promise<void> {
    let hasEnded = false;
    const request = async () => hasEnded || void (await (await fetch(`${endpoint}/tree/small`)).text());
    await Promise.all([
      this.#first("trace --status 403").finally(() => (hasEnded = true)),
      until(request, "the trace has ended"),
    ]);
  }

  async tools(): Promise<void> {
    const { address } = this.#cluster;
    await this.#all(`
      bench --mix balanced --clients 1 --files 2 --duration 300ms --check --history ~/history; check ~/history
      sim --seed 1 --ops 5`);
    await this.run(`cluster add home ${address}`, { shown: "cluster add home ADDRESS" });
    await this.run("cluster ls");
    await this.run(`health ${this.#cluster.node(0).ready.http}/readyz`, { shown: "health ADDRESS/readyz" });
    const root = { MINIO_ROOT_USER: "root-user", MINIO_ROOT_PASSWORD: "root-password" };
    await this.#first("server ~/served --address 127.0.0.1:0 --console-address 127.0.0.1:0", undefined, root);
    await this.#all("compact ~/served --dry-run; salvage ~/served --dry-run; salvage ~/served; salvage ~/missing");
    if (canMount) {
      await using point = new MountPoint();
      await this.#first(`mount /tree ${point.path} --read-only`, undefined, {}, "mount /tree DIR --read-only");
    }
    await this.#first("console --port 0");
    await this.#first("up --temp --port 0 --nodes 1 --quorum n=1,w=1,r=1");
  }

  /** Leaves the cluster without a quorum. */
  async shrinking(): Promise<void> {
    await until(async () => (await this.#cluster.rows(["history"])).length > 0, "the SuperNode has sampled the load");
    await this.#all("history; quorum set n=2,w=2,r=1 --no-wait; drain dn-3 --dry-run; drain dn-3 --no-wait");
    await this.#cluster.node(2).stop("SIGTERM");
    await this.#cluster.waitFor(({ nodes }) => nodes.some(({ state }) => state === "down"));
    await this.#all("doctor; remove --dead dn-3 --dry-run");
  }

  async security(): Promise<void> {
    await this.#all(`
      token create --role reader --prefix /a --ttl 30d --name anna; token create --s3 --role writer --name camera
      token ls; token revoke anna; audit; audit verify; security secure`);
    await this.run(`login ${this.#cluster.address}`, { shown: "login TOKEN" });
  }

  async #all(lines: string): Promise<void> {
    for (const line of lines.trim().split(/[;\n] */)) await this.run(line);
  }

  async run(line: string, { shown = line, env, isWrong = false }: RunOptions = {}): Promise<void> {
    const words = line.split(" ").map((word) => word.replace("~", this.#cluster.dir));
    const { exit, stdout, stderr } = await this.#cluster.run([...words, "--json"], { env });
    if (exit === Exit.USAGE && !isWrong) return;
    this.#surface["exit-codes"].add(`${shown}: ${exit}`);
    // It may be a flag that the help does not list.
    if (!isWrong && /^--/.test(words.at(-1))) this.#surface.flags.add(`${words[0]} ${words.at(-1)}`);
    const rows = [...stdout.toString().split("\n"), ...stderr.split("\n").filter((text) => text.startsWith('{"error"'))];
    for (const row of rows.filter(Boolean)) this.#note(shown, JSON.parse(row));
  }

  /** Runs a command that does not end by itself, until it has printed such a row. */
  async #first(line: string, isWanted = (_row: object) => true, moreEnv = {}, shown = line): Promise<void> {
    const { binary, dir } = this.#cluster;
    const env = { ...this.#cluster.env, ...moreEnv };
    const child = Bun.spawn([binary, ...line.replace("~", dir).split(" "), "--json"], { env, stdout: "pipe", stderr: "ignore" });
    endWithThisProcess(child);
    await readLines(child.stdout, (text) => {
      const row = JSON.parse(text);
      if (child.killed || !isWanted(row)) return;
      this.#note(shown, row);
      child.kill("SIGTERM");
    });
    await child.exited;
  }

  #note(owner: string, row: object): void {
    for (const line of fieldsOf(owner, row)) this.#surface.json.add(line);
  }
}
