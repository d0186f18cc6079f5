/** Settings of servers from the environment and from a file, and the files that hold secrets. */

import { afterAll, expect, spyOn, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { asArguments, configure } from "../../src/cli/config/configure.ts";
import { SERVERS, settingsOf } from "../../src/cli/config/settings.ts";
import { findVerb, VERBS } from "../../src/cli/entry/verbs.ts";
import { requireWritable, writeSecrets } from "../../src/cli/serve/secrets-file.ts";
import { parseAddresses } from "../../src/core/base/units.ts";
import { readSecretFile, secretOfVariable } from "../../src/host/local/small-file.ts";
import { LONG } from "../support/long.ts";
import { runCli } from "./run-cli.ts";

const dir = mkdtempSync(join(tmpdir(), "qdfs-configure-"));
afterAll(() => rmSync(dir, { recursive: true }));

let files = 0;
function fileWith(content: string | Uint8Array): string {
  const file = join(dir, `${files++}.toml`);
  writeFileSync(file, content);
  return file;
}

async function wordsOf(server: string, toml: string | Uint8Array, env = {}, typed: string[] = []) {
  return (await configure(VERBS, server, [`--config=${fileWith(toml)}`, ...typed], env)).flatMap(asArguments).sort();
}

test("the command line wins over the environment, that over the server's table, and that over the top of the file", async () => {
  const toml =
    'zone = "top"\nhost = "top"\nport = 1\nweight = 1\n[datanode]\nhost = "table"\nport = 2\nweight = 2\n[s3]\nport = 9';
  const words = await wordsOf("datanode", toml, { QDFS_PORT: "3", QDFS_WEIGHT: "3", QDFS_ZONE: "" }, ["--weight=4"]);
  expect(words).toEqual(["--host=table", "--port=3", "--zone=top"]);
});

test("every flag of every server has a variable and a key, unless it is for one start", async () => {
  for (const server of SERVERS) {
    const verb = findVerb(server);
    const settings = verb === undefined ? [] : settingsOf(await verb.load());
    expect(settings.length).toBeGreaterThan(10);
    for (const { flag, kind, key, variable, isOneStart } of settings.filter((one) => one.flag !== "--config")) {
      const ofEnv = async () => (await configure(VERBS, server, [], { [variable]: "1" })).flatMap(asArguments);
      const ofFile = () => wordsOf(server, `[${server}]\n${key} = ${kind === "switch" ? "true" : '"1"'}`);
      for (const words of [ofEnv, ofFile]) {
        if (isOneStart) await expect(words()).rejects.toThrow(`${flag} is for one start only`);
        else expect(await words()).toEqual([kind === "switch" ? flag : `${flag}=1`]);
      }
    }
  }
});

test("--without-others is no setting, or the first SuperNode to start after a power loss would strike off the others", async () => {
  await expect(wordsOf("supernode", "without-others = true")).rejects.toThrow("is for one start only");
  await expect(configure(VERBS, "supernode", [], { QDFS_WITHOUT_OTHERS: "1" })).rejects.toThrow("is for one start only");
});

test("a list comes whole from one source, and a switch can be turned off again", async () => {
  const toml = 'encrypt = true\ndata = ["/a", "/b,c"]';
  expect(await wordsOf("datanode", toml)).toEqual(["--data=/a", "--data=/b,c", "--encrypt"]);
  expect(await wordsOf("datanode", toml, { QDFS_DATA: "/x, /y,", QDFS_ENCRYPT: "Off" })).toEqual([
    "--data=/x",
    "--data=/y",
    "--no-encrypt",
  ]);
  expect(await wordsOf("s3", toml)).toEqual([]);
  await expect(wordsOf("datanode", toml, { QDFS_ENCRYPT: "perhaps" })).rejects.toThrow("QDFS_ENCRYPT takes true or false");
});

test("an address on the command line replaces a token file in the configuration", async () => {
  expect(await wordsOf("s3", 'supernode-file = "/token"', {}, ["--supernode=a:1"])).toEqual([]);
});

test("the variables that Kubernetes sets for a Service called qdfs are not settings", async () => {
  expect(await configure(VERBS, "up", [], { QDFS_PORT: "tcp://10.96.0.7:9000", QDFS_S3_PORT: "tcp://10.96.0.8:9000" })).toEqual(
    [],
  );
});

test("a file may come from an editor on Windows", async () => {
  const text = "\ufeff[s3]\r\nport = 1\r\n";
  for (const encoding of ["utf8", "utf16le"] as const)
    expect(await wordsOf("s3", Buffer.from(text, encoding))).toEqual(["--port=1"]);
  await expect(wordsOf("s3", `${text}prot = 2\r\n`)).rejects.toThrow(".toml:3: ");
});

test.each([
  ["# one\n\n[s3]\nhost = localhost\nport = 1\n", ":4: this is not valid TOML"],
  ['[s3] # [\nhost = "a[\\"#"\nregion = """\n{\n"""\ncolour = 1', ':6: qdfs s3 has no setting "colour"'],
  ["[s3]\nhost = '[\\'\nregion = '''\n[\n'''\nport = [\n1,\n", ":6: this is not valid TOML"],
  ["[s3\n", ":1: this is not valid TOML"],
  ["port = 1\nport = 2\n", ":2: this is not valid TOML"],
  ['[datanode]\ndata = [\n  "/a",\n]\nhttp_port = 1\n', ':5: qdfs datanode has no setting "http_port". Did you mean http-port?'],
  ["# port = 1\n[s3]\nport = 1\n[supernode]\nport = true", ":5: port takes one string or number"],
  ['\nencrypt = "true"', ":2: encrypt takes true or false"],
  ["\n\ncolour = 1", ':3: no server has a setting "colour"'],
  ["port = 1\n[gateway]\nport = 1", ":2: there is no table [gateway]"],
  ["[s3]\n[s3.tls]\ncert = 1", ':2: qdfs s3 has no setting "tls"'],
  ['config = "other"', ":1: a configuration file cannot name another one"],
])("a mistake in %j is named by its line, whichever server it is for", async (toml, said) => {
  await expect(wordsOf("s3", toml)).rejects.toThrow(`.toml${said}`);
});

test("the line of a mistake in a long file is found without parsing it once for each line", async () => {
  const comments = "#\n".repeat(10_000);
  using parse = spyOn(Bun.TOML, "parse");
  await expect(wordsOf("s3", `${comments}colour = [\n${comments}]\n${comments}`)).rejects.toThrow(".toml:10001: ");
  expect(parse.mock.calls.length).toBeWithin(2, 20);
});

test("a token that lacks its quotes is not shown", async () => {
  const failure = await wordsOf("s3", "supernode = qdfs1-secret@a:1").catch(String);
  expect(failure).toContain(":1: ");
  expect(failure).not.toContain("secret");
});

test.each([
  ["supernode", "port = 70000"],
  ["datanode", 'capacity = "much"'],
  ["s3", 'host = "http://127.0.0.1"'],
  ["up", "encrypt = true"],
  ...(LONG
    ? [
        ["supernode", 'quorum = "n=3,w=1,r=1"'],
        ["supernode", 'keep-for = "soon"'],
        ["datanode", 'advertise = "no where"'],
        ["up", 'host = "127.0.0.1:9000"'],
        ["s3", 'log-format = "xml"'],
      ]
    : []),
])("qdfs %s names the line of %s, which it refuses", async (server, line) => {
  const file = fileWith(`data = "${dir}/unused"\n[${server}]\n${line}\n`);
  const { exit, stderr } = await runCli([server, "--config", file]);
  expect(stderr).toContain(`${file}:3: `);
  expect(exit).toBe(2);
});

test("failures are reported in the format that the file asks for", async () => {
  const { stderr } = await runCli(["s3", "--config", fileWith('log-format = "json"\nport = -1')]);
  expect(JSON.stringify(JSON.parse(stderr))).toContain(":2: --port takes");
});

test("a file with a secret has one line, and a bound", () => {
  expect(readSecretFile(fileWith("\ufeffsecret\r\n\n"))).toBe("secret");
  expect(() => readSecretFile(fileWith("\n"))).toThrow("it is empty");
  expect(() => readSecretFile(fileWith("a\nb"))).toThrow("a single line");
  expect(() => readSecretFile("/dev/zero")).toThrow("larger than 64 KiB");
  expect(() => readSecretFile(dir)).toThrow("it is a directory");
  expect(secretOfVariable("A", { A: "", A_FILE: fileWith("b") })).toBe("b");
  expect(() => secretOfVariable("A", { A: "a", A_FILE: fileWith("b") })).toThrow("both set");
});

test("the file of secrets is private, and loses no value that is replaced", () => {
  const file = join(dir, "secrets");
  requireWritable(file, "/elsewhere");
  writeSecrets(file, { admin: "one", recoveryKey: "first" });
  writeSecrets(file, { admin: "one", recoveryKey: "second" });
  expect(readFileSync(file, "utf8")).toBe(
    "QDFS_ADMIN_TOKEN=one\n# replaced: QDFS_RECOVERY_KEY=first\nQDFS_RECOVERY_KEY=second\n",
  );
  expect(statSync(file).mode & 0o777).toBe(0o600);
  expect(() => requireWritable(join(dir, "missing", "secrets"), "/elsewhere")).toThrow("no such file or directory");
  expect(() => requireWritable("/dev/null", "/elsewhere")).toThrow("/dev/null");
});

test("text without straight quotes gets a hint, and other mistakes do not", async () => {
  const hintOf = (toml: string) => wordsOf("s3", toml).catch((error) => error.details.hint);
  for (const value of ["10.0.0.1", "localhost", "“a”", "/var/lib"]) expect(await hintOf(`host = ${value}`)).toContain("quotes");
  expect(await hintOf('port = 1 # one\r\nquiet = true\r\nhost = "a"\r\n[s3')).toBeUndefined();
});

test("a token may come with its name, as a line of the file of secrets has it", () => {
  const token = `qdfs1-${"a".repeat(43)}@10.0.0.1:7000`;
  for (const line of [`QDFS_JOIN_TOKEN=${token}`, `export QDFS_SUPERNODE='${token}'`])
    expect(parseAddresses(line)).toEqual([token]);
});
