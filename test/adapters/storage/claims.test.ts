import { describe, expect, spyOn, test } from "bun:test";
import { existsSync, readFileSync, readlinkSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseMountTable } from "../../../src/adapters/runtime/mount-table.ts";
import { claimDirectory, localLocksWarning } from "../../../src/adapters/storage/claims/claim.ts";
import { CLAIM_FILE, ClaimFile } from "../../../src/adapters/storage/claims/claim-file.ts";
import {
  acquire,
  CLAIM_VALID_MS,
  CLAIM_WAIT_MS,
  type ClaimStore,
  defend,
  release,
} from "../../../src/adapters/storage/claims/claim-protocol.ts";
import { isInUse, LOCK, withClaim } from "../../../src/adapters/storage/data-dir.ts";
import { volumeIn } from "../../../src/adapters/storage/files/volume.ts";
import { scratch } from "../../support/harness.ts";
import { guardedProcess } from "./guarded-process.ts";

const FUSE = { type: "fuse", mountPoint: "/", options: [], kind: "fuse" } as const;

/** A claim file in memory, and a clock that only sleeps advance. */
class Share implements ClaimStore {
  readonly #fields = { owner: "", answer: "", request: "" };
  nowMs = 0;
  writes = 0;
  read = () => ({ ...this.#fields });
  write: ClaimStore["write"] = (field, text) => {
    this.#fields[field] = text;
    this.writes += 1;
  };

  start(name: string, store: ClaimStore = this, ended = ""): string {
    const sleep = (ms: number): void => {
      this.nowMs += ms;
    };
    return acquire(store, { name, hasEnded: (owner) => owner === ended, sleep }).kind;
  }

  /** The view of a process that pauses before its call number `step`, while `other` runs. */
  pausedAt(step: number, other: () => void): ClaimStore {
    let calls = 0;
    const reach = (): Share => {
      if (calls++ === step) other();
      return this;
    };
    return { read: () => reach().read(), write: (field, text) => reach().write(field, text) };
  }
}

describe("the protocol", () => {
  test("nobody waits for a new directory, a released one, or an owner that has certainly ended", () => {
    const share = new Share();
    expect(share.start("a")).toBe("free");
    release(share, "a");
    expect([share.start("b"), share.start("c", share, "b"), share.nowMs]).toEqual(["free", "free", 0]);
  });

  test("an idle owner writes nothing, and keeps its claim against a newcomer", () => {
    const share = new Share();
    share.start("a");
    const { writes } = share;
    expect([defend(share, "a"), share.writes]).toEqual(["a", writes]);
    expect(
      share.start(
        "b",
        share.pausedAt(5, () => defend(share, "a")),
      ),
    ).toBe("refused");
    expect(defend(share, "a")).toBe("a");
  });

  test("a silent owner loses its claim after the wait, and its late release frees nothing", () => {
    const share = new Share();
    share.start("a");
    expect([share.start("b"), share.nowMs, defend(share, "a")]).toEqual(["seized", CLAIM_WAIT_MS, "b"]);
    release(share, "a");
    expect(share.start("c")).toBe("seized");
  });

  test.each(["the owner looks", "another newcomer starts"])("whenever %s, a newcomer does not write at the same time", (who) => {
    for (let step = 0; step < 50; step += 1) {
      const share = new Share();
      if (who === "the owner looks") share.start("a");
      let writesUntilMs = 0;
      const other = (): void => {
        const holds = who === "the owner looks" ? defend(share, "a") === "a" : share.start("a") !== "refused";
        if (holds) writesUntilMs = share.nowMs + CLAIM_VALID_MS;
      };
      const hasWon = share.start("b", share.pausedAt(step, other)) !== "refused";
      expect(share.read().owner).toBe(hasWon ? "b" : "a");
      if (hasWon) expect(share.nowMs).toBeGreaterThanOrEqual(writesUntilMs);
    }
  });
});

describe("a process", () => {
  test("answers a newcomer while its main thread is blocked", async () => {
    using directory = scratch();
    await using owner = guardedProcess(directory.path, "claim");
    expect(await owner.ask("put")).toBe("ok");
    void owner.ask("block");
    using file = new ClaimFile({ directory: directory.path, isDirect: false });
    expect(acquire(file, { name: "other", hasEnded: () => false, sleep: Bun.sleepSync }).kind).toBe("refused");
  });

  test.each(["insert", "flush", "checkpoint", "close", "exit"])(
    "that has lost its claim changes nothing at its next %s",
    async (command) => {
      using directory = scratch();
      const files = () => ["node.db", "node.db-wal"].map((name) => Bun.hash(readFileSync(join(directory.path, name))));
      await using owner = guardedProcess(directory.path, "claim");
      expect(await owner.ask("put")).toBe("ok");
      const before = files();
      using file = new ClaimFile({ directory: directory.path, isDirect: false });
      file.write("owner", "other");
      if (["insert", "flush"].includes(command)) await Bun.sleep(CLAIM_VALID_MS);
      const answer = await owner.ask(command);
      if (command !== "exit") expect(answer).toContain("has lost its claim");
      await owner.ended;
      expect(files()).toEqual(before);
    },
  );

  test.concurrent.each([
    ["audit", "audit/000000000001.ndjson"],
    ["reserve", "reserve"],
    ["note", "note"],
    ["fingerprint", "place"],
  ])("that has lost its claim writes no %s file", async (command, name) => {
    using directory = scratch();
    await using owner = guardedProcess(directory.path, "claim");
    expect(await owner.ask("count")).toBe("0");
    using file = new ClaimFile({ directory: directory.path, isDirect: false });
    file.write("owner", "other");
    await Bun.sleep(CLAIM_VALID_MS);
    await owner.ask(command);
    await owner.ended;
    expect(existsSync(join(directory.path, name))).toBe(false);
  });

  test("that seizes a claim replaces the databases with copies, but keeps links", () => {
    using directory = scratch();
    const at = (name: string): string => join(directory.path, name);
    for (const name of [LOCK, "map.db", "elsewhere"]) writeFileSync(at(name), "content");
    symlinkSync("elsewhere", at("catalogue.db"));
    const { ino } = statSync(at("map.db"));
    using file = new ClaimFile({ directory: directory.path, isDirect: false }, true);
    file.write("owner", "other");
    using _noWait = spyOn(Bun, "sleepSync").mockImplementation(() => undefined);
    claimDirectory(directory.path, at(LOCK), FUSE)();
    expect(statSync(at("map.db")).ino).not.toBe(ino);
    expect([readFileSync(at("map.db"), "utf8"), readlinkSync(at("catalogue.db"))]).toEqual(["content", "elsewhere"]);
  });

  test("that reads a map on a local disk does not lock a starting server out", () => {
    using directory = scratch();
    expect(withClaim(directory.path, () => isInUse(directory.path))).toBe(false);
  });

  test("on a local disk makes no claim", async () => {
    using directory = scratch();
    await using owner = guardedProcess(directory.path);
    expect(await owner.ask("put")).toBe("ok");
    expect(existsSync(join(directory.path, CLAIM_FILE))).toBe(false);
  });
});

test("the innermost mount decides a volume's kind, and only local locks cause a warning", () => {
  const mounts = parseMountTable(
    [
      "2 1 0:2 / /nas rw - autofs systemd-1 rw",
      "3 2 0:3 / /nas rw - nfs nas:/a rw,vers=3,nolock,local_lock=all",
      "4 3 0:4 / /nas/four rw - nfs4 nas:/b rw,local_lock=none",
      "5 1 0:5 / /pool rw - fuse.mergerfs a:b rw",
      "1 0 8:1 / / rw - ext4 /dev/sda1 rw",
    ].join("\n"),
  );
  const volumes = ["/nas/x", "/nas/four", "/pool/x", "/nasty"].map((path) => volumeIn(mounts, path));
  expect(volumes.map(({ kind }) => kind)).toEqual(["network", "network", "fuse", "local"]);
  expect(volumes.flatMap((one) => localLocksWarning(one) ?? [])).toEqual([
    expect.stringContaining("/nas is mounted with nolock"),
  ]);
});
