/** `qdfs trace` and the real mc follow gateways and SuperNodes that come and go. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { installClients } from "../frontends/s3/clients/install.ts";
import { builtBinary, startCluster, until } from "../support/harness.ts";
import { LONG } from "../support/long.ts";
import { S3Gateway } from "../support/s3-gateway.ts";
import { spawnServer } from "../support/spawn-server.ts";

const shows = (trace, text) => until(() => JSON.stringify(trace.rows).includes(text), `the trace shows ${text}`, 60_000);

test.if(LONG)("both traces show the requests of all gateways, and name one that cannot be heard", async () => {
  const mc = join(await installClients(), "mc");
  await using cluster = await startCluster({ supernodes: 3, nodes: 1, quorum: "n=1,w=1,r=1" });
  await using shared = await S3Gateway.start(cluster, {}, ["--gateways", "2"]);
  const { endpoint, accessKey, secretKey } = shared.ready;
  const env = { HOME: cluster.dir, MC_HOST_m: endpoint.replace("//", `//${accessKey}:${secretKey}@`) };
  const qdfs = (...flags) => spawnServer([builtBinary(), "trace", ...flags], { env: cluster.env });
  await shared.send("PUT", "/files");
  await shared.send("PUT", "/files/there", { body: "private content" });

  await using ours = qdfs("--json");
  await using denied = qdfs("--status", "403", "--bucket", "files", "-v");
  await using plain = spawnServer([mc, "admin", "trace", "m"], { env });
  await using verbose = spawnServer([mc, "admin", "trace", "-v", "-e", "m"], { env });
  await Promise.all([ours.says("(process 2)"), denied.says("listening to")]);
  await until(
    async () => (await shared.send("GET", "/files/early")) && plain.rows.length > 0 && verbose.rows.length > 0,
    "mc listens",
  );
  const seenByAll = async (gateway, key) => {
    await gateway.send("GET", `/files/${key}`, { keepalive: false });
    for (const trace of [ours, plain, verbose]) await shows(trace, `/files/${key}`);
  };
  await (await shared.send("GET", "/files/there")).text();
  // Each request has a new connection, so both processes of the port get some.
  for (let number = 10; number < 26; number++) await seenByAll(shared, `missing-${number}`);
  expect(ours.rows.find(({ key }) => key === "there")).toMatchObject({ operation: "GetObject", status: 200, sentBytes: 15 });
  expect(plain.rows.join("\n")).toMatch(/\[200 OK\] s3\.GetObject .*\/files\/there/);
  expect(verbose.rows.join("\n")).toContain("NoSuchKey");
  expect(verbose.rows.join("\n")).not.toMatch(/files\/there|private content|Signature=[0-9a-f]/);

  await shared.as(undefined).send("GET", "/files/a%1B%5B2J%0Aforged");
  await shows(denied, "forged");
  expect(denied.rows[0]).toMatch(/ 403 GetObject \/files\/a\\u001b\[2J\\nforged by \(anonymous\) .* AccessDenied: \w/);

  const late = await S3Gateway.start(cluster);
  await seenByAll(late, "of-the-late-one");
  await late[Symbol.asyncDispose]();
  const { port } = new URL(late.ready.endpoint);
  await Promise.all([ours.says(`:${port} cannot be heard`), shows(plain, `:${port} cannot be heard`)]);
  await using restarted = await S3Gateway.start(cluster, {}, ["--port", port]);
  await seenByAll(restarted, "after-the-restart");

  await cluster.supernode.stop();
  await ours.says("does not answer");
  for (const [name, gateway] of Object.entries({ shared, restarted }))
    await until(
      async () => (await gateway.send("GET", `/files/${name}`)) && ours.rows.some(({ key }) => key === name),
      "the gateway has turned to another SuperNode",
    );
});
