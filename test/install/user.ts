/** Somebody with an empty home directory, on a machine with Node.js, npm and git, but without Bun, Python or a compiler. */
import { expect } from "bun:test";
import { chmodSync, cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../src/tools/repository.ts";
import { run } from "../../src/tools/run-command.ts";
import { bash, get, getObjects, put, putObjects, RunningProcess } from "./shell.ts";

export const KEY = { accessKey: "installer", secretKey: "a-secret-for-tests" };
const ABSENT = /^(bun|qdfs|python|make|g?cc|[gc]\+\+|clang)/;
/** How this machine reaches npm's registry, and whether builds may be quick. */
const INHERITED = /^(NODE_EXTRA_CA_CERTS|SSL_CERT_FILE|(https?|no)_proxy|QDFS_QUICK_BUILD)$/i;

/** The files of this checkout that git does not ignore. */
export function sourceFiles(): string[] {
  const files = run(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], ROOT).split("\0");
  return files.filter((file) => file !== "" && existsSync(join(ROOT, file)));
}

/** Makes a repository whose one commit has the files of this checkout as they are now. Returns the commit. */
export function commitSources(directory: string): string {
  for (const file of sourceFiles()) cpSync(join(ROOT, file), join(directory, file));
  const git = (...args: string[]) =>
    run(["git", "-c", "user.name=test", "-c", "user.email=test@example.com", ...args], directory);
  git("init", "--quiet");
  git("add", "--all");
  git("commit", "--quiet", "--no-gpg-sign", "--message=Sources");
  return git("rev-parse", "HEAD").slice(0, 8);
}

export class User {
  readonly home: string;
  readonly #env: Record<string, string | undefined>;

  /** Users with the same `scratch` share npm's cache, so that every package is downloaded once. */
  constructor(scratch: string, PATH = process.env.PATH) {
    const root = mkdtempSync(join(scratch, "user-"));
    this.home = join(root, "home");
    for (const name of ["home", "bin"]) mkdirSync(join(root, name));
    // As with the system's Node.js, only root can write to npm's global directory. It is not on the PATH, so root fails, too.
    mkdirSync(join(root, "system/lib"), { recursive: true });
    chmodSync(join(root, "system/lib"), 0o555);
    const programs = new Set([...readdirSync("/usr/bin").filter((name) => !ABSENT.test(name)), "node", "npm", "npx"]);
    for (const name of programs) symlinkSync(Bun.which(name, { PATH }) ?? join("/usr/bin", name), join(root, "bin", name));
    this.#env = {
      ...Object.fromEntries(Object.entries(process.env).filter(([name]) => INHERITED.test(name))),
      HOME: this.home,
      PATH: `${this.home}/.local/bin:${root}/bin`,
      npm_config_prefix: join(root, "system"),
      npm_config_cache: join(scratch, "npm-cache"),
      npm_config_registry: run(["npm", "config", "get", "registry"]).trim(),
      npm_config_audit: "false",
      npm_config_update_notifier: "false",
    };
  }

  start(commands: string, directory = "."): RunningProcess {
    const cwd = join(this.home, directory);
    mkdirSync(cwd, { recursive: true });
    return new RunningProcess(bash(commands), { cwd, env: this.#env });
  }

  async run(commands: string, directory = "."): Promise<string> {
    return await this.start(commands, directory).ok();
  }
}

/** Runs a cluster with the installed command, and uses it with the command, with S3, and with a browser's first request. */
export async function expectCommandWorks(user: User, qdfs: string, cwd = "."): Promise<void> {
  const key = `QDFS_S3_ACCESS_KEY=${KEY.accessKey} QDFS_S3_SECRET_KEY=${KEY.secretKey}`;
  await using up = user.start(`${key} exec ${qdfs} up --temp --nodes 1 --port 0 --s3-port 0 --json`, cwd);
  const { supernode, s3, processes } = await up.ready();
  const bucket = { url: `${s3.endpoint}/real`, ...KEY };
  const address = `export QDFS_SUPERNODE=${supernode}`;
  await user.run([address, put(qdfs), getObjects(bucket), putObjects(bucket), get(qdfs)].join("\n"), cwd);
  expect(await user.run(`curl -sSf --noproxy '*' --compressed http://${processes[0].http}`)).toContain("<title>qdfs");
  if (existsSync(join(user.home, cwd, "node_modules"))) {
    const program = `import { connect } from "qdfs";
      const client = await connect({ addresses: ["${supernode}"] });
      await client.put("/library", (await client.read("/real/bin/bash")).bytes);
      await client.close();`;
    writeFileSync(join(user.home, cwd, "program.mjs"), program);
    await user.run(`${address}; node program.mjs; ${qdfs} cat /library | cmp - /bin/bash`, cwd);
  }
  expect(await up.stop()).toBe(0);
}
