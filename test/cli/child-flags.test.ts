import { expect, test } from "bun:test";
import { Cli } from "clipanion";
import { DataNodeCommand } from "../../src/cli/commands/servers/datanode.ts";
import { MinioServerCommand } from "../../src/cli/commands/servers/server.ts";
import { SuperNodeCommand } from "../../src/cli/commands/servers/supernode.ts";
import { asArguments, configure } from "../../src/cli/config/configure.ts";
import { settingsOf } from "../../src/cli/config/settings.ts";
import { VERBS } from "../../src/cli/entry/verbs.ts";
import { checkChildFlags } from "../../src/cli/flags/child-flags.ts";
import { flagsFor } from "../../src/cli/parsing/arguments.ts";

const cli = Cli.from([MinioServerCommand]);
const server = (...flags: string[]) => cli.process(["server", "/data", ...flags]) as MinioServerCommand;

/** `qdfs server` chooses addresses, weights and the way into the cluster itself. The last flag is for tests. */
const NOT_FOR_SERVER =
  `--http-port --advertise --advertise-http --host-id --supernode --supernode-file --weight --weights --expect
  --join --keys-from --existing --insecure --stripes-speed`.split(/\s+/);

test("qdfs server has every lasting setting of SuperNodes and DataNodes that it does not choose itself", () => {
  const known = [...settingsOf(MinioServerCommand).map(({ flag }) => flag), ...NOT_FOR_SERVER];
  const settings = [SuperNodeCommand, DataNodeCommand].flatMap(settingsOf).filter(({ isOneStart }) => !isOneStart);
  expect(settings.map(({ flag }) => flag).filter((flag) => !known.includes(flag))).toEqual([]);
});

test("the variables of qdfs server reach its SuperNode and its DataNodes", async () => {
  const env = { QDFS_REPLACE_AFTER: "2h", QDFS_KEEP_VERSIONS: "3", QDFS_ZONE: "rack1", QDFS_CAPACITY: "1TiB" };
  const command = server(...(await configure(VERBS, "server", [], env)).flatMap(asArguments));
  expect(flagsFor(SuperNodeCommand, command)).toContainValues(["--replace-after=2h", "--keep-versions=3"]);
  expect(flagsFor(DataNodeCommand, command)).toContainValues(["--zone=rack1", "--capacity=1TiB"]);
});

test.each(["--replace-after", "--capacity", "--adaptive-calm"])("a bad %s is refused before a child starts", (flag) => {
  expect(() => checkChildFlags(server(flag, "plenty"))).toThrow("plenty");
});
