/** What a close does after another mount was faster, for each way to write a file and each change by the other mount. */
import { describe, expect, test } from "bun:test";
import { errnoOf, Stage } from "../mounted.ts";

/** How the slower program opens the file, what it writes, and what the file holds at first. */
const WRITERS = {
  "a replacement": { how: "w", written: "A", old: "old" },
  "an append": { how: "a", written: "A", old: "old" },
  "a change in place": { how: "r+", written: "A", old: "old" },
  "a new file": { how: "w", written: "A" },
  "a new, empty file": { how: "c" },
};

const RIVALS = {
  "a write": (b) => b.writeFile("f", "B"),
  "a change of mode": (b) => b.setAttributes("f", { mode: 0o600 }),
  "a deletion": (b) => b.unlink("f"),
  "a rename onto it": (b) => b.writeFile("g", "B").then(() => b.rename("g", "f")),
  "a new directory": async (b) => {
    await errnoOf(b.unlink("f"));
    await b.mkdir("f");
  },
};

/** The result of the close and the files afterwards: with earlier versions, and without them if that differs. */
const OUTCOMES = [
  ["a replacement", "a write", "ok f=A", "ESTALE f=B conflict=A"],
  ["a replacement", "a change of mode", "ok f=A"],
  ["a replacement", "a deletion", "ok f=A"],
  ["a replacement", "a rename onto it", "ok f=A", "ESTALE f=B conflict=A"],
  ["a replacement", "a new directory", "ESTALE conflict=A f/"],
  ["an append", "a write", "ok f=BA"],
  ["an append", "a change of mode", "ok f=oldA"],
  ["an append", "a deletion", "ok f=A"],
  ["an append", "a rename onto it", "ok f=BA"],
  ["an append", "a new directory", "ESTALE conflict=oldA f/"],
  ["a change in place", "a write", "ESTALE f=B conflict=Ald"],
  ["a change in place", "a change of mode", "ok f=Ald"],
  ["a change in place", "a deletion", "ESTALE conflict=Ald"],
  ["a change in place", "a rename onto it", "ESTALE f=B conflict=Ald"],
  ["a change in place", "a new directory", "ESTALE conflict=Ald f/"],
  ["a new file", "a write", "ok f=A", "ESTALE f=B conflict=A"],
  ["a new file", "a new directory", "ESTALE conflict=A f/"],
  ["a new, empty file", "a write", "ok f=B"],
  ["a new, empty file", "a new directory", "ESTALE conflict= f/"],
];

describe.each([3, 0])("where %d earlier versions are kept", (keepVersions) => {
  const stage = new Stage({ keepVersions });
  for (const [writer, rival, withVersions, withoutVersions = withVersions] of OUTCOMES) {
    const outcome = keepVersions > 0 ? withVersions : withoutVersions;
    test(
      `${writer} that loses against ${rival} ends as ${outcome}`,
      stage.scene(async ({ a, b, names, text }) => {
        const { how, written, old } = WRITERS[writer];
        if (old !== undefined) await a.writeFile("f", old);
        const file = await a.open("f", how);
        if (written !== undefined) await file.write(written);
        await RIVALS[rival](b);
        const words = [await errnoOf(file.close())];
        for (const name of await names())
          words.push(name.endsWith("/") ? name : `${name.replace(/^f\.(conflict)-.*/, "$1")}=${await text(name)}`);
        expect(words.join(" ")).toBe(outcome);
      }),
    );
  }
});
