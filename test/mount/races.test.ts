/** Requests that the kernel sends in an unlucky order. */
import { describe, expect, test } from "bun:test";
import { ModelKernel } from "../../src/verify/sim/kernel/kernel.ts";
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
