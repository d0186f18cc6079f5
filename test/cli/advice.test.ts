/** Errors name their real cause, and give advice that works. */
import { expect, test } from "bun:test";
import { withOrigins } from "../../src/cli/config/configure.ts";
import { supernodeIn } from "../../src/cli/config/token-file.ts";
import { withBareHost } from "../../src/cli/parsing/slips.ts";
import { keyRefusalOf } from "../../src/core/access/proof.ts";
import { formatToken, otherCluster } from "../../src/core/access/token.ts";
import { joinCommand, loginCommand } from "../../src/core/access/token-commands.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { formatDiskRefusal, lineageErrorIn } from "../../src/core/cluster/map/lineage.ts";
import { withOperatorAdvice } from "../../src/datanode/membership/enrollment.ts";

const TOKEN = formatToken({ fingerprint: Buffer.alloc(16, 1), seed: Buffer.alloc(16, 2), addresses: ["[::1]:7000", "db:7000"] });
const HOST = { flag: "--host", value: ["127.0.0.1"], origin: () => "qdfs.toml:1" };

test.each([
  TOKEN,
  `QDFS_SUPERNODE='${TOKEN}' qdfs s3 --host HOST`,
  `qdfs datanode --data DIR --host HOST --supernode ${TOKEN}`,
  `qdfs login '${TOKEN}'`,
  loginCommand(TOKEN),
  joinCommand(TOKEN),
])("a token file may hold a whole command with the token (%#)", (line) => {
  expect(supernodeIn(line, "token")).toBe(TOKEN);
});

test.each(["qdfs s3 --host HOST", TOKEN.slice(0, 30), `${TOKEN.slice(0, 30)}@db:7000`])(
  "a mistake in a token file is blamed on that file (%#)",
  (line) => {
    expect(() => {
      try {
        supernodeIn(line, "gateway-token");
      } catch (error) {
        throw withOrigins(error, [HOST]);
      }
    }).toThrow(/^gateway-token: /);
  },
);

test("a setting is not blamed because quoted input mentions its flag", () => {
  const error = new QdfsError("BAD_USAGE", '"x --host y" is not a size');
  expect(withOrigins(error, [HOST])).toBe(error);
});

test("--host takes an IPv6 address in brackets", () => {
  expect(withBareHost(["--host=[::1]", "--host=[::1]:80", "--", "--host=[::1]"])).toEqual([
    "--host=::1",
    "--host=[::1]:80",
    "--",
    "--host=[::1]",
  ]);
});

test.each([keyRefusalOf("0123"), keyRefusalOf(""), otherCluster("10.0.0.9:7000")])(
  "a DataNode that is denied access is not told to log in (%#)",
  (error) => {
    const { message } = withOperatorAdvice(withOperatorAdvice(error));
    expect(message).toBe(`${error.message.split(". ")[0]}. This DataNode needs a new token from \`qdfs token create --node\``);
  },
);

test.each(["copied", "older"])("the refusal of a disk (%s) names a restore first, and never empties the only copy", (problem) => {
  const refusal = (n: number) => formatDiskRefusal({ nodes: [{ number: 2, grpc: "db:7101" }], policy: { n } }, 2, problem);
  expect(refusal(3)).toMatch(/Do not empty.*copy all.*--restored/);
  expect(refusal(1)).toContain("--restored");
  expect(refusal(1)).not.toContain("empty");
  expect(lineageErrorIn(refusal(1))).toBe(problem);
});
