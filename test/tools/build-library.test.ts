/** The npm package and the image need this build. */
import { expect, test } from "bun:test";
import { ROOT } from "../../src/tools/repository.ts";
import { run } from "../../src/tools/run-command.ts";

test("the library builds, and Node.js loads it", () => {
  run([process.execPath, "src/tools/build-library.ts"], ROOT);
  const program = 'import("./dist/library/library.js").then(({ connect }) => console.log(typeof connect))';
  expect(run(["node", "-e", program], ROOT)).toBe("function\n");
});
