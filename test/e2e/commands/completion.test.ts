/** What a shell offers after a tab. */

import { expect, test } from "bun:test";
import { dirname } from "node:path";
import { scratch, startCluster, startSmallCluster } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

test.if(LONG)("commands, flags, nodes and paths in the cluster are completed", async () => {
  await using cluster = await startCluster();
  for (const path of ["/photos/a b.jpg", "/photos/c.jpg", "/plan.txt"])
    await cluster.ok(["put", "-", path], { stdin: Buffer.from("x") });
  await cluster.ok(["ls"]); // completion does not wait for the latest changes
  const words = async (...typed: string[]) => {
    const { stdout } = await cluster.ok(["completion", "words", "--", ...typed]);
    return stdout.toString().split("\n").slice(0, -1);
  };
  expect(await words("sta")).toEqual(["stat", "status"]);
  expect(await words("help", "consis")).toEqual(["consistency"]);
  expect(await words("rm", "--recu")).toEqual(["--recursive"]);
  expect(await words("drain", "")).toEqual(["dn-1", "dn-2", "dn-3"]);
  expect(await words("ls", "")).toEqual(["/photos/", "/plan.txt"]);
  expect(await words("get", "/pl")).toEqual(["/plan.txt"]);
  expect(await words("cat", "/photos/a")).toEqual(["/photos/a b.jpg"]);
  expect(await words("put", "")).toEqual([]); // local files
  expect(await words("dif")).toEqual(["diff"]);
  expect(await words("diff", "notes.txt", "/pl")).toEqual(["/plan.txt"]);

  const { stdout: script } = await cluster.ok(["completion", "bash"]);
  const typed = `compopt() { :; }; COMP_WORDS=(qdfs st); COMP_CWORD=1; _qdfs; echo "\${COMPREPLY[*]}"`;
  const shell = Bun.spawnSync(["bash", "-c", `qdfs() { "$QDFS" "$@"; }\n${script}\n${typed}`], {
    env: { ...cluster.env, QDFS: cluster.binary },
  });
  expect(shell.stdout.toString().split(/\s/)).toEqual(["stat", "status", "storage", ""]);
});

test.if(LONG)("names of clusters are completed, and paths in the cluster that was named", async () => {
  await using home = await startSmallCluster();
  await using office = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1" });
  using files = scratch();
  const env = { XDG_CONFIG_HOME: files.path };
  await home.ok(["cluster", "add", "office", office.address], { env });
  await home.ok(["put", "-", "/at-home"], { stdin: Buffer.from("x") });
  await office.ok(["put", "-", "/at-work"], { stdin: Buffer.from("x") });
  for (const cluster of [home, office]) await cluster.ok(["ls"]);
  const words = async (...typed: string[]) => (await home.ok(["completion", "words", "--", ...typed], { env })).stdout.toString();
  expect(await words("-c", "")).toBe("office\n");
  expect(await words("-c", "office", "sta")).toBe("stat\nstatus\n");
  expect(await words("-c", "office", "rm", "/at")).toBe("/at-work\n");
  expect(await words("rm", "/at")).toBe("/at-home\n");
  expect(await words("rm", "office:/at")).toBe("office:/at-work\n");
  expect(await words("rm", "office", ":", "/at")).toBe("/at-work\n"); // as bash splits it
  expect(await words("sync", "dir", "office", ":")).toBe("/at-work\n");
  expect(await words("sync", "qdfs:/at")).toBe("qdfs:/at-home\n");
});

const missing = ["zsh", "fish"].filter((shell) => Bun.which(shell) === null);
if (missing.length > 0) console.warn(`completion is not tested in ${missing.join(" and ")}: not installed`);

test.if(LONG)("each shell completes below a name with a space, and bash quotes what it inserts", async () => {
  await using cluster = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1" });
  for (const path of ["/my docs/it's $(x)", "/year=2026/a"]) await cluster.ok(["put", "-", path], { stdin: Buffer.from("x") });
  await cluster.ok(["ls"]);
  const offered = async (shell, commands, ...args) => {
    const { stdout: script } = await cluster.ok(["completion", shell]);
    const env = { ...cluster.env, PATH: `${dirname(cluster.binary)}:${process.env.PATH}` };
    const child = Bun.spawn([shell, "-c", `${shell === "zsh" ? "compdef() { }" : ""}\n${script}\n${commands}`, ...args], { env });
    return (await child.stdout.text()).trim();
  };
  const tab = 'COMP_LINE="qdfs cat $0" COMP_POINT=99 COMP_WORDS=(qdfs cat "$0") COMP_CWORD=2; _qdfs qdfs "$1"; echo "$COMPREPLY"';
  const inBash = (word, replaced) => offered("bash", tab, word, replaced);
  expect(await inBash("/my\\ docs/", "/my\\ docs/")).toBe("/my\\ docs/it\\'s\\ \\$\\(x\\)");
  expect(await inBash("'/my docs/", "/my docs/")).toBe("/my docs/it'\\''s $(x)");
  expect(await inBash('"/my docs/', "/my docs/")).toBe("/my docs/it's \\$(x)");
  expect(await inBash("/year=2026/", "2026/")).toBe("2026/a");
  const inZsh = "compadd() { print -r -- $@[-1] }; PREFIX='/my\\ docs/' CURRENT=3; words=(qdfs cat $PREFIX); _qdfs";
  if (!missing.includes("zsh")) expect(await offered("zsh", inZsh)).toEndWith("/my docs/it's $(x)");
  if (!missing.includes("fish")) expect(await offered("fish", "complete -C 'qdfs cat /my\\ docs/'")).toBe("/my docs/it's $(x)");
});
