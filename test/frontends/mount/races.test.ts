/** Requests that the kernel sends in an unlucky order. */
import { describe, expect, spyOn, test } from "bun:test";
import { ChunkUpload } from "../../../src/client/files/chunk-upload.ts";
import { MoveSteps } from "../../../src/client/files/rename-steps.ts";
import { ModelKernel } from "../../../src/verify/sim/kernel/kernel.ts";
import { before, CHUNK, errnoOf, Stage, TIMEOUT_MS, textOf } from "./mounted.ts";

test(
  "the first close of a shell makes no empty version after a commit has made it a new file",
  new Stage().scene(async ({ a, client, root, text }) => {
    await a.writeFile("f", "old");
    const overtaken = await a.open("f", "w");
    await client.put(`${root}/f`, Buffer.from("faster"));
    await overtaken.write("first");
    await overtaken.close();
    const file = await a.open("f", "w");
    await file.dup().close();
    expect(await text("f")).toBe("first");
    await file.close();
  }),
);

describe("the rename of a log that another mount appends to", () => {
  const stage = new Stage();
  /** Appends a line before each of the next `count` steps of this kind. */
  function appendBefore(step: "copy" | "remove", { b, wait }, count: number) {
    const original = MoveSteps.prototype[step];
    let left = count;
    return spyOn(MoveSteps.prototype, step).mockImplementation(async function (...inputs) {
      if (left-- > 0) await b.append("log", "x").then(() => wait(TIMEOUT_MS / 50));
      return await original.apply(this, inputs);
    });
  }

  test(
    "succeeds as soon as the writer pauses",
    stage.scene(async (scene) => {
      await scene.a.writeFile("log", "");
      using _ = appendBefore("remove", scene, 12);
      await scene.a.rename("log", "old");
      expect([await scene.names(), await scene.text("old")]).toEqual([["old"], "x".repeat(12)]);
    }),
  );

  for (const [step, errno, isKept] of [
    ["copy", "EBUSY", true],
    ["remove", "EIO", false],
  ] as const)
    test(
      `fails with ${errno} if its target is ${isKept ? "unchanged" : "replaced"}`,
      stage.scene(async (scene) => {
        await scene.a.writeFile("log", "today");
        await scene.a.writeFile("old", "yesterday");
        using _ = appendBefore(step, scene, Number.POSITIVE_INFINITY);
        expect(await errnoOf(scene.a.rename("log", "old"))).toBe(errno);
        expect((await scene.text("old")) === "yesterday").toBe(isKept);
      }),
    );
});

test(
  "a write with O_APPEND goes to its offset if the kernel cannot have that size, as with RWF_NOAPPEND",
  new Stage().scene(async ({ a, b, text }) => {
    await b.writeFile("f", "0123");
    const file = await a.open("f", "a");
    await file.write("45");
    const { write } = a.files;
    for (const offset of [4, 7]) {
      a.files.write = (handle, _, ...rest) => write(handle, offset, ...rest);
      await file.write("X");
    }
    await file.close();
    expect(await text("f")).toBe("0123X5\0X");
  }),
);

test(
  "a removed file is not uploaded while the spool has room",
  new Stage().scene(async ({ a }) => {
    await a.writeFile("scratch", "");
    const file = await a.open("scratch", "r+");
    await a.unlink("scratch");
    using uploads = spyOn(ChunkUpload.prototype, "put");
    await file.write(textOf(2 * CHUNK));
    expect(`${await file.readAll()}`).toBe(textOf(2 * CHUNK));
    await file.close();
    expect(uploads).not.toHaveBeenCalled();
    await a.writeFile("kept", textOf(2 * CHUNK));
    expect(uploads).toHaveBeenCalled();
  }),
);

test(
  "an append overwrites nothing if the kernel applies another open's O_TRUNC late",
  new Stage().scene(async ({ a, text }) => {
    const log = await a.open("log", "a");
    const emptying = await a.open("log", "w");
    await log.write("one");
    await emptying.close();
    const { write } = a.files;
    a.files.write = (handle, _, ...rest) => write(handle, 0, ...rest);
    await log.write("two");
    await log.close();
    expect(await text("log")).toBe("onetwo");
  }),
);

test("in the model of the kernel, a notice that drops pages does not overtake an earlier one", async () => {
  const held = Promise.withResolvers<void>();
  const pauses = [held.promise];
  const kernel = new ModelKernel({ monotonicMs: () => 0 }, { pause: async () => await pauses.shift() });
  const ended: number[] = [];
  const notices = [1, 2].map((number) => kernel.invalidate(2, true).then(() => ended.push(number)));
  setImmediate(held.resolve);
  await Promise.all(notices);
  expect(ended).toEqual([1, 2]);
});

describe("without earlier versions", () => {
  const stage = new Stage({ keepVersions: 0 });
  const it = (name, play) => test(name, stage.scene(play));

  it("a late release does not commit what the next writer has emptied", async ({ a, text }) => {
    const { release } = a.files;
    const held = Promise.withResolvers<void>();
    a.files.release = (handle) => held.promise.then(() => release(handle));
    await a.writeFile("f", "first");
    const file = await a.open("f", "w");
    held.resolve();
    await a.kernel.idle();
    expect(await text("f")).toBe("first");
    await file.write("second");
    await file.close();
    expect(await text("f")).toBe("second");
  });

  it("a page that is read again during a write to it does not stay", async ({ a, b }) => {
    const old = textOf(2 * CHUNK);
    await b.writeFile("f", old);
    const file = await a.open("f", "r+");
    const reader = await a.another().open("f");
    // The write waits for the rest of its chunk. Meanwhile the attributes run out, and the page is read.
    before(a.client, "readChunk", async () => {
      await a.kernel.invalidate(node, false);
      await reader.read(0, 512);
    });
    const { node } = await file.stat();
    await file.write("x".repeat(512), 0);
    await file.close();
    expect(await a.readText("f")).toBe("x".repeat(512) + old.slice(512));
    await reader.close();
  });

  /** Runs a change before each of the two tries of the next open. */
  function beforeBothTries({ files }, changes): void {
    const { open } = files;
    files.open = async (...inputs) => {
      await changes.shift()?.();
      return await open(...inputs);
    };
  }

  it("a file that is replaced during both tries of an open is not missing", async ({ a, client, root }) => {
    const put = (text) => () => client.put(`${root}/f`, Buffer.from(text));
    await put("1")();
    beforeBothTries(a, [put("22"), put("333")]);
    expect(await a.readText("f")).toBe("333");
  });

  for (const how of ["w", "a"] as const)
    it(`a file that is removed during the second try is created by an open for "${how}"`, async ({ a, client, root, text }) => {
      const path = `${root}/f`;
      await client.put(path, Buffer.from("1"));
      beforeBothTries(a, [() => client.put(path, Buffer.from("22")), () => client.remove(path)]);
      await a.writeFile("f", "mine", how);
      expect([await text("f"), await a.readText("f")]).toEqual(["mine", "mine"]);
    });

  it("the first close of a shell makes no empty version after such an open", async ({ a, client, root, text }) => {
    const put = (content) => () => client.put(`${root}/f`, Buffer.from(content));
    await put("1")();
    beforeBothTries(a, [put("22"), put("333")]);
    const file = await a.open("f", "w");
    await file.dup().close();
    expect(await text("f")).toBe("333");
    await file.write("mine");
    await file.close();
    expect(await text("f")).toBe("mine");
  });

  it("the second try may wait in the kernel for longer than the timeout", async ({ a, client, root, wait }) => {
    const put = (text) => () => client.put(`${root}/f`, Buffer.from(text));
    await put("1")();
    const { lookUp } = a.files;
    const replaceAndHoldUp = async () => {
      await put("22")();
      // The look-up of another program has the directory's lock meanwhile.
      a.files.lookUp = (...inputs) => wait(2 * TIMEOUT_MS).then(() => lookUp(...inputs));
    };
    beforeBothTries(a, [replaceAndHoldUp, put("333")]);
    expect(await a.readText("f")).toBe("333");
  });

  it("an open succeeds if the name is missing for only the first lookup of its second try", async ({ a, client, root }) => {
    const path = `${root}/f`;
    const put = (text) => () => client.put(path, Buffer.from(text));
    await put("1")();
    const { lookUp } = a.files;
    const removeForOneLookUp = async () => {
      await client.remove(path);
      a.files.lookUp = (...inputs) => {
        a.files.lookUp = lookUp;
        return lookUp(...inputs).finally(put("22"));
      };
    };
    beforeBothTries(a, [removeForOneLookUp, put("333")]);
    expect(await a.readText("f")).toBe("333");
  });

  it("a file that is removed during the second try is missing for a reader", async ({ a, client, root }) => {
    const path = `${root}/f`;
    await client.put(path, Buffer.from("1"));
    beforeBothTries(a, [() => client.put(path, Buffer.from("22")), () => client.remove(path)]);
    expect(await errnoOf(a.readText("f"))).toBe("ENOENT");
  });
});
