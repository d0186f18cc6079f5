import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { failureFormat } from "../../src/cli/output/failure.ts";
import { Output } from "../../src/cli/output/output.ts";
import { Exit, QdfsError } from "../../src/core/base/errors.ts";
import { temporaryDirs } from "../support/temporary-dirs.ts";

const temporaryDir = temporaryDirs();

/** What a terminal gets from a command that runs these lines. */
async function shownBy(lines: string): Promise<string> {
  const terminal = join(temporaryDir(), "terminal");
  const program = `
    import { Output } from ${JSON.stringify(resolve(import.meta.dir, "../../src/cli/output/output.ts"))};
    const output = new Output({ json: false, quiet: false, verbose: false });
    ${lines}
    await output.flush();`;
  const shell = Bun.spawn(["sh", "-c", '"$0" -e "$1" > "$2" 2>&1', process.execPath, program, terminal]);
  expect(await shell.exited).toBe(0);
  return readFileSync(terminal, "utf8");
}

test("a terminal does not obey what others have put into names and messages", async () => {
  const evil = "a\u001b]0;title\u0007\u009b2J\rb";
  const shown = String.raw`a\u001b]0;title\u0007\u009b2J\rb`;
  const lines = ["row({}, evil)", "text(evil)", "notice(evil)", "warning(evil, {})"].map((call) => `output.${call};`);
  expect(await shownBy(`const evil = ${JSON.stringify(evil)}; ${lines.join(" ")}`)).toBe(`${shown}\n`.repeat(4));
});

test("the last word of a command comes after its results, as a terminal shows them", async () => {
  expect(await shownBy('output.row({}, "a result"); output.notice("1 file");')).toBe("a result\n1 file\n");
});

test("a command that has left a part of its job undone does the rest, and then fails", async () => {
  const output = new Output({ json: false, quiet: true, verbose: false });
  let hasContinued = false;
  const ended = output.conclude(async () => {
    output.failLater(new QdfsError("INCOMPLETE", "a is missing"));
    hasContinued = true;
    return Exit.DONE;
  });
  await expect(ended).rejects.toMatchObject({ exit: 12, message: "a is missing" });
  expect(hasContinued).toBe(true);
});

test("each missing part is named once, after the results, and the most serious one is the command's failure", async () => {
  const shown = await shownBy(`
    const { QdfsError } = await import(${JSON.stringify(resolve(import.meta.dir, "../../src/core/base/errors.ts"))});
    await output.conclude(async () => {
      for (const name of ["a", "b", "a"]) output.failLater(new QdfsError("INCOMPLETE", name));
      output.failLater(new QdfsError("LISTING_INCOMPLETE", "c"));
      output.row({}, "a result");
      throw new QdfsError("NOT_FOUND", "d");
    }).catch((error) => console.log(error.code));`);
  expect(shown).toBe("a result\nqdfs: NOT_FOUND: d\nqdfs: INCOMPLETE: a\nqdfs: INCOMPLETE: b\nLISTING_INCOMPLETE\n");
});

test("a failure is a line of the log only if --log-format says so", () => {
  expect(failureFormat(["datanode", "--log-format", "json"])).toBe("log");
  expect(failureFormat(["datanode", "--log-format=json", "--json"])).toBe("log");
  expect(failureFormat(["ls", "--json"])).toBe("json");
  expect(failureFormat(["json"])).toBe("text");
});
