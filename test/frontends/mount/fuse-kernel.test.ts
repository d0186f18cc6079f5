/** The executable, the kernel and ordinary programs, on two mounts of one cluster. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import * as fs from "node:fs";
import { join } from "node:path";
import { mountAt } from "../../../src/adapters/runtime/mount-table.ts";
import { Exit } from "../../../src/core/base/errors.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import { builtBinary, bytesOf, fails, isRunning, startCluster, textOf, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { canMount, MountPoint, TestMount } from "./harness.ts";

describe.if(canMount)("a mount", () => {
  let cluster: LocalCluster;
  let a: TestMount;
  let b: TestMount;

  beforeAll(async () => {
    cluster = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1" });
    await cluster.ok(["mkdir", "/shared"]);
    a = await TestMount.start(cluster, "/shared");
    b = await TestMount.start(cluster, "/shared");
  });

  afterAll(async () => {
    for (const one of [a, b, cluster]) await one?.[Symbol.asyncDispose]();
  });

  /** What a script prints, with $A and $B for the mounts. */
  async function shell(script) {
    const env = { PATH: process.env.PATH, LC_ALL: "C", A: a.path, B: b.path };
    const { exit, stdout, stderr } = await runCommand("bash", ["-euc", script], { env });
    expect({ exit, stderr }).toEqual({ exit: 0, stderr: "" });
    return stdout.toString();
  }

  test("shows what the other has closed, at once", async () => {
    const script = `echo one >$A/text; cat $B/text; echo a longer one >$A/text; cat $B/text
      echo b >>$B/text; echo a >>$A/text; mv $B/text $B/moved; cat $A/moved; cat $A/text 2>/dev/null || echo gone`;
    expect(await shell(script)).toBe("one\na longer one\na longer one\nb\na\ngone\n");
  });

  test("makes one version of a shell's redirection", async () => {
    await shell("echo hello >$A/once");
    expect(await cluster.rows(["versions", "/shared/once"])).toHaveLength(1);
  });

  test("shows at once that a log was emptied while a child appends to it", async () => {
    const script = `echo old >$A/held; coproc { exec 3>>$A/held; echo; read -r line; }; read -r line <&\${COPROC[0]}
      : >$A/held; read -r line <$B/held || echo empty; echo >&\${COPROC[1]}; wait`;
    expect(await shell(script)).toBe("empty\n");
  });

  test("makes one version of a loop of commands, and of a copy", async () => {
    const script = `echo old >$A/loop; { /bin/true; cat $B/loop >&3; for n in 1 2 3; do /bin/echo $n; cat $B/loop >&3; done; } 3>&1 >$A/loop
      cp $A/loop $A/copy; ls $B/.versions/loop | wc -l; ls $B/.versions/copy | wc -l`;
    expect((await shell(script)).split("\n").join(" ")).toBe("old 1 1 2 1 2 3 2 1 ");
  });

  test("shows no empty file when a parent closes before its child writes", async () => {
    const script = `echo old >$A/handed; exec 3>$A/handed; coproc { read -r line; echo $line >&3; }; child=$!
      exec 3>&-; cat $B/handed; echo new >&\${COPROC[1]}; wait $child; cat $B/handed`;
    expect(await shell(script)).toBe("old\nnew\n");
  });

  test("stores the pages of a mapping when it gets SIGTERM", async () => {
    await using own = await TestMount.start(cluster, "/shared");
    const path = join(own.path, "mapped");
    fs.writeFileSync(path, "....");
    const program = `globalThis.pages = Bun.mmap(${JSON.stringify(path)}).fill(65); console.log(); setInterval(() => {}, 1000);`;
    await using writer = Bun.spawn([process.execPath, "-e", program], { stdout: "pipe" });
    await writer.stdout.getReader().read();
    expect([await own.stop("SIGTERM"), fs.readFileSync(join(b.path, "mapped"), "utf8")]).toEqual(["exit code 0", "AAAA"]);
  });

  test("keeps a file of several chunks, and a change in its middle", () => {
    const bytes = bytesOf(9 * 2 ** 20 + 5);
    fs.writeFileSync(join(a.path, "large"), bytes);
    const file = fs.openSync(join(b.path, "large"), "r+");
    fs.writeSync(file, "changed", 4 * 2 ** 20 - 3);
    fs.closeSync(file);
    bytes.write("changed", 4 * 2 ** 20 - 3);
    expect(fs.readFileSync(join(a.path, "large")).equals(bytes)).toBe(true);
  });

  test("keeps directories, links, modes and times, and refuses hard links", async () => {
    const script = `mkdir -p $A/d/e; cd $A/d; echo x >f; chmod 750 f; touch -d @1000000000.123456789 f; ln -s f link
      ln f hard 2>/dev/null || echo refused; cd $B/d; ls -a; readlink link; stat -c '%a %.9Y %s' f; stat -f -c %l .`;
    expect(await shell(script)).toBe("refused\n.\n..\ne\nf\nlink\nf\n750 1000000000.123456789 2\n255\n");
  });

  test("is refused where one is alive, and where it would hide its own cache", async () => {
    expect((await fails(cluster, Exit.LOCAL, ["mount", "/", a.path])).stderr).toContain("qdfs:/shared is already mounted");
    await using point = new MountPoint();
    await fails(cluster, Exit.USAGE, ["mount", "/", point.path, "--cache", join(point.path, "cache")]);
    await fails(cluster, Exit.NOT_FOUND, ["mount", "/missing", point.path, "--background"]);
    expect(point.isMounted).toBe(false);
  });

  test("is refused with a cache that is a file, or whose size has lost its unit", async () => {
    await using point = new MountPoint();
    const refusal = async (exit, ...flags) => (await fails(cluster, exit, ["mount", "/", point.path, ...flags])).stderr;
    expect(await refusal(Exit.LOCAL, "--cache", import.meta.path)).toContain(`${import.meta.path}: it is not a directory`);
    expect(await refusal(Exit.USAGE, "--cache-size", "10")).toContain("--cache-size must be 0 or at least 16 MiB");
  });

  test("says that it hides what is in its mount point", async () => {
    await using point = new MountPoint();
    const hidden = join(point.path, "hidden");
    fs.writeFileSync(hidden, "");
    const flags = ["--background", "--log-file", join(cluster.dir, "hiding.log"), "--cache", join(cluster.dir, "hiding")];
    expect((await cluster.ok(["mount", "/shared", point.path, ...flags])).stderr).toContain("is not empty");
    await point.unmount();
    fs.rmSync(hidden);
  });

  test.if(LONG)("in the background, gets --local-locks, and mounts a past that is not whole only on request", async () => {
    await using point = new MountPoint();
    const places = ["--log-file", join(cluster.dir, "past.log"), "--cache", join(cluster.dir, "past")];
    const command = ["mount", "/shared", point.path, "--background", "--local-locks", "-q", ...places];
    await cluster.ok(["put", "-", "/shared/purged"], { stdin: "lost" });
    const at = new Date().toISOString();
    for (const verb of ["rm", "purge"]) await cluster.ok([verb, "/shared/purged"]);
    expect((await fails(cluster, Exit.INCOMPLETE, [...command, "--at", at])).stderr).toMatch(/whole only since.*--partial/s);
    expect(mountAt(point.path)).toBeUndefined();
    const { stdout } = await cluster.ok([...command, "--at", at, "--partial", "--json"]);
    expect(fs.readFileSync(`/proc/${JSON.parse(stdout.toString()).pid}/cmdline`, "utf8")).toContain("--local-locks");
    await point.unmount();
  });

  test("serves fstab in the background, and ends when it is unmounted", async () => {
    await using point = new MountPoint();
    await cluster.ok(["put", "-", "/shared/for-fstab"], { stdin: "here" });
    const helper = join(cluster.dir, "mount.qdfs");
    fs.symlinkSync(builtBinary(), helper);
    const result = await runCommand(helper, ["qdfs:/shared/", point.path, "-v", "-o", "ro,_netdev"], { env: cluster.env });
    expect(result).toMatchObject({ exit: 0, stderr: "" });
    expect(mountAt(point.path)).toMatchObject({ source: "qdfs:/shared/", type: "fuse.qdfs" });
    expect(fs.readFileSync(join(point.path, "for-fstab"), "utf8")).toBe("here");
    expect(() => fs.mkdirSync(join(point.path, "new"))).toThrow("EROFS");
    const pid = Number(/pid (\d+)/.exec(result.stdout.toString())[1]);
    expect(fs.readFileSync(`/proc/${pid}/stat`, "utf8").split(" ")[5], "it leads its own session").toBe(String(pid));
    await point.unmount();
    fs.rmdirSync(point.path); // that ends the copies of the mount in namespaces that other tests have made meanwhile
    await until(() => !isRunning(pid), "the mount's process ends");
  });

  test("gives errors after a kill, until the next start", async () => {
    await shell("echo kept >$B/closed");
    await b.stop("SIGKILL");
    expect(() => fs.writeFileSync(join(b.path, "lost"), "")).toThrow("ENOTCONN");
    await b.restart();
    expect(await shell("cat $B/closed")).toBe("kept\n");
  });

  test("stores open files and unmounts after SIGTERM", async () => {
    const file = fs.openSync(join(a.path, "open"), "w");
    fs.writeSync(file, "not closed");
    expect(await a.stop()).toBe("exit code 0");
    expect(() => fs.writeSync(file, "too late")).toThrow("ENOTCONN");
    fs.closeSync(file);
    expect([a.point.isMounted, a.log]).toEqual([false, ""]);
    expect(await textOf(cluster, "/shared/open")).toBe("not closed");
  });
});
