import { describe, expect, test } from "bun:test";
import { Cli } from "clipanion";
import { DataNodeCommand } from "../../src/cli/commands/servers/datanode.ts";
import { SuperNodeCommand } from "../../src/cli/commands/servers/supernode.ts";
import { targetsOf } from "../../src/cli/flags/target-flags.ts";
import { parseVersionCondition } from "../../src/cli/flags/version-condition.ts";
import { arrange, asFlags, flagsFor } from "../../src/cli/parsing/arguments.ts";

const VALUES = new Set(["--after", "--limit", "--s3-port"]);

test.each<[string, string[], string[]]>([
  ["flags go first", ["/a", "-r", "/b", "--json"], ["-r", "--json", "--", "/a", "/b"]],
  ["a value joins its flag", ["--limit", "5", "/a"], ["--limit=5", "--", "/a"]],
  ["a word after one dash is a flag, too, as with find", ["/a", "-limit", "5"], ["--limit=5", "--", "/a"]],
  ["a value may look like a flag", ["--after", "-x", "/a"], ["--after=-x", "--", "/a"]],
  ["a value may have an equals sign", ["--after=a=b"], ["--after=a=b"]],
  ["- is not a flag", ["-", "/a"], ["--", "-", "/a"]],
  ["a name that cannot be a flag is an argument", ["-dash.txt", "-1", "/a"], ["--", "-dash.txt", "-1", "/a"]],
  ["after -- nothing is a flag", ["-r", "--", "-r", "--json", "--"], ["-r", "--", "-r", "--json", "--"]],
  ["the empty argument stays", ["-", ""], ["--", "-", ""]],
  ["a flag with a digit is not joined to its value", ["--s3-port", "0", "--s3-port=1"], ["--s3-port", "0", "--s3-port", "1"]],
  ["an unknown flag is left for the parser to refuse", ["--nope", "/a"], ["--nope", "--", "/a"]],
  ["so is a flag at the end without its value", ["/a", "--limit"], ["--limit", "--", "/a"]],
])("%s", (_, words, arranged) => {
  expect(arrange(words, VALUES)).toEqual(arranged);
});

test("flags for another process", () => {
  const values = { keyFile: "a=b", verbose: true, quiet: false, zone: undefined, data: ["/1", "/2"] };
  expect(asFlags(values)).toEqual(["--key-file=a=b", "--verbose", "--data=/1", "--data=/2"]);
});

test("a server can get each of its flags from a parent process", () => {
  for (const Server of [DataNodeCommand, SuperNodeCommand]) {
    const cli = new Cli();
    cli.register(Server);
    const flags = cli
      .definitions()
      .flatMap(({ options }) => options.flatMap(({ definition }) => definition.match(/--[a-z-]+/) ?? []));
    const { help, ...fields } = Object.fromEntries(Object.keys(new Server()).map((field) => [field, true]));
    expect(help).toBeTrue();
    const hidden = [
      "--listed",
      "--programs-only",
      "--store-command",
      "--store-data",
      "--store-nodes",
      "--supervised-nodes",
      "--served-data",
      "--unserved-data",
      ...(Server === SuperNodeCommand
        ? ["--beside", "--existing", "--grow-to", "--lost-node", "--moved", "--server-defaults", "--witness"]
        : ["--held"]),
    ];
    expect([...flagsFor(Server, { ...fields, nodes: "3" })].sort()).toEqual([...flags, ...hidden].sort());
  }
});

describe("--if-version", () => {
  test("takes a version, alone or with the operation that made it", () => {
    expect(parseVersionCondition(undefined)).toBeUndefined();
    expect(parseVersionCondition("3")).toEqual({ version: 3, random: undefined });
    expect(parseVersionCondition("3#0123456789abcdef")).toEqual({ version: 3, random: "0123456789abcdef" });
    for (const bad of ["", "0", "x", "3#", "3#12", "3#0123456789abcdef#1", "#0123456789abcdef"]) {
      expect(() => parseVersionCondition(bad)).toThrow("--if-version");
    }
  });
});

describe("--webhook", () => {
  const webhooksOf = (webhook) => targetsOf({ webhook }, { QDFS_WEBHOOK_TOKEN_B_2: "two words" });

  test("takes a name and a URL", () => {
    const url = "https://example.com/changed?a=b";
    expect(webhooksOf([`index=${url}`, "b_2=http://10.0.0.8"])).toMatchObject([
      { name: "index", settings: { url, authorization: undefined } },
      { name: "b_2", settings: { url: "http://10.0.0.8/", authorization: "Bearer two words" } },
    ]);
    for (const bad of ["", url, "a.b=http://a", "a=ftp://a", "a=/changed"]) expect(() => webhooksOf([bad])).toThrow("NAME=URL");
    expect(() => webhooksOf(["a=http://a", "A=http://b"])).toThrow("name of its own"); // they would share a token
  });

  test("shows no passwords to other users of the machine", () => {
    expect(() => webhooksOf(["index=http://me:secret@a"])).toThrow("QDFS_WEBHOOK_TOKEN_INDEX");
  });
});

test("a value after = may have spaces, but the name of a flag has none", () => {
  const words = ["--exclude=My Documents", "--not a flag=x", "a"];
  expect(arrange(words, new Set(["--exclude"]))).toEqual(["--exclude=My Documents", "--", "--not a flag=x", "a"]);
});
