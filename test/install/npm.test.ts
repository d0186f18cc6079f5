/**
 * Types `npm start` and the manual's install lines with the Node.js and npm that are on the PATH. A search uses the newest ones.
 * It needs no root.
 */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { cpSync, mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { VERSION } from "../../src/core/base/version.ts";
import { ROOT } from "../../src/tools/repository.ts";
import { LONG } from "../support/long.ts";
import { SEARCH } from "../support/seed.ts";
import { bash, block, get, put, RunningProcess } from "./shell.ts";
import { commitSources, expectCommandWorks, User } from "./user.ts";

const guide = (name: string): string => block("docs/start/install.md", name);
/** Each install from a git URL compiles the same sources again. The clone has already compiled them to machine code. */
const QUICK = "export QDFS_QUICK_BUILD=1";

let scratch: string;
beforeAll(() => {
  scratch = realpathSync(mkdtempSync(join(tmpdir(), "qdfs-npm-")));
});
afterAll(() => rmSync(scratch, { recursive: true, force: true }));

test("the package's command says when the executable is missing, or is for another platform", async () => {
  const root = join(scratch, "a package");
  cpSync(join(ROOT, "deploy/npm"), join(root, "deploy/npm"), { recursive: true });
  symlinkSync(join(root, "deploy/npm/qdfs"), join(scratch, "qdfs"));
  const qdfs = (): Promise<string> => new RunningProcess([join(scratch, "qdfs"), "two words"]).ok();
  await expect(qdfs()).rejects.toThrow("without building it");
  mkdirSync(join(root, "dist"));
  writeFileSync(join(root, "dist/qdfs"), '#!/bin/sh\necho "$1"\n', { mode: 0o755 });
  expect(await qdfs()).toBe("two words\n");
  writeFileSync(join(root, "dist/platform"), "Linux s390x\n");
  await expect(qdfs()).rejects.toThrow("was made on Linux s390x");
});

/** Returns a PATH that begins with conda-forge's newest Node.js, and the newest npm. */
async function installNewestNode(prefix: string): Promise<string> {
  await new RunningProcess(["micromamba", "create", "-y", "-p", prefix, "-c", "conda-forge", "nodejs"]).ok();
  const env = { ...process.env, PATH: `${prefix}/bin:${process.env.PATH}`, npm_config_prefix: prefix };
  console.info(await new RunningProcess(bash("npm install --global npm@latest; node --version; npm --version"), { env }).ok());
  return env.PATH;
}

describe.if(LONG)("installation with npm", () => {
  let commit: string;
  let path: string | undefined;
  beforeAll(async () => {
    if (SEARCH) path = await installNewestNode(join(scratch, "node"));
    commit = commitSources(join(scratch, "clone"));
  });

  /** All users share one clone, which gets built. For a git URL, npm clones it again, and so starts from nothing. */
  function userWithClone(): User {
    const user = new User(scratch, path);
    symlinkSync(join(scratch, "clone"), join(user.home, "qdfs"));
    return user;
  }

  test("npm start runs a cluster in a fresh clone, keeps its data, and builds only once", async () => {
    const user = userWithClone();
    const command = block("README.md", "start").replace(/#.*/, "").trim();
    const start = async (commands: string) => {
      await using up = user.start(`exec ${command} -- --port 0 --s3-port 0 --json`, "qdfs");
      await user.run(`export QDFS_SUPERNODE=${(await up.ready()).supernode}\n${commands}`);
      await up.stop();
      return up.stderr;
    };
    expect(await start(put("qdfs/dist/qdfs"))).toContain("build:");
    await user.run("git -c user.name=test -c user.email=test@example.com commit --quiet --allow-empty -m Nothing", "qdfs");
    expect(await start(get("qdfs/dist/qdfs"))).not.toContain("build:");
    expect(await user.run("git reset --quiet HEAD^; git status --porcelain", "qdfs")).toBe("");
  });

  test("Ctrl-C lets the cluster of npm start stop in order, although npm passes the signal on", async () => {
    // With job control, the job has a process group of its own, to which a terminal would send the signal.
    const said = await userWithClone().run(
      `set -m; npm start -- --temp --port 0 --no-s3 --json > ~/said 2>&1 &
      until grep -q '"ready"' ~/said; do kill -0 $!; sleep 0.1; done
      kill -INT -- -$!; wait $!; cat ~/said`,
      "qdfs",
    );
    expect(said).toContain("SIGTERM, stopping");
  });

  test("a clone gives the command globally, also in place of a link to it", async () => {
    const user = userWithClone();
    const linked = guide("clone").replace("--install-links", "--ignore-scripts");
    await user.run("npm run build", "qdfs");
    for (const commands of [linked, guide("clone")])
      expect(await user.run(commands)).toEndWith(`${VERSION} (commit ${commit})\n`);
    expect(await user.run("readlink -f .local/bin/qdfs")).toStartWith(join(user.home, ".local"));
    await expectCommandWorks(user, "qdfs");
  });

  test("the tarball gives the command globally, and the command and the library in a project", async () => {
    const user = userWithClone();
    expect(await user.run(guide("tarball"))).toEndWith(`${VERSION} (commit ${commit})\n`);
    await expectCommandWorks(user, "qdfs");

    const programmer = new User(scratch, path);
    const install = block("docs/guides/library.md", "install")
      .replace(/^npm pack .*/, "")
      .replace("./", `${user.home}/`);
    await programmer.run(
      `echo {} > package.json; export npm_config_offline=true npm_config_ignore_scripts=true\n${install}`,
      "app",
    );
    expect(await programmer.run("ls node_modules; npx qdfs --version", "app")).toStartWith(`qdfs\n${VERSION} `);
    await expectCommandWorks(programmer, "node_modules/.bin/qdfs", "app");
  });

  test("a git URL gives the command globally", async () => {
    const user = userWithClone();
    expect(await user.run(`${QUICK}\n${guide("git")}`)).toEndWith(`${VERSION} (commit ${commit})\n`);
    await expectCommandWorks(user, "qdfs");
  });

  test("a git URL gives the command and the library in a project, also with NODE_ENV=production", async () => {
    const user = userWithClone();
    const commands = guide("git").replace("--global ", "").replace(/^qdfs/m, "npx qdfs");
    expect(await user.run(`echo {} > package.json; ${QUICK} NODE_ENV=production\n${commands}`, "app")).toContain(commit);
    await expectCommandWorks(user, "node_modules/.bin/qdfs", "app");
  });
});
