/** Buckets notify a webhook while clients write, and everything is killed in turn. */
import { expect, test } from "bun:test";
import { Receiver } from "../../frontends/s3/receiver.ts";
import { startCluster, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { S3Gateway } from "../../support/s3-gateway.ts";
import { expectAllInOrder, SteadyWriters } from "../steady-writers.ts";

const RULES = `<NotificationConfiguration><QueueConfiguration><Queue>arn:minio:sqs::index:webhook</Queue>
  <Event>s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>`;

// test/frontends/s3/webhook-lease.test.ts covers in virtual time how gateways hand over the lease.
test.if(LONG)("a webhook learns of each acknowledged version, and in order, whoever is killed", async () => {
  using receiver = new Receiver();
  await using cluster = await startCluster({ superFlags: ["--keep-versions", "300"] });
  const start = () => S3Gateway.start(cluster, {}, ["--webhook", `index=${receiver.url}`]);
  const gateways = [await start(), await start()];
  const killFirst = async () => await gateways.shift()?.[Symbol.asyncDispose]();
  await using _ = { [Symbol.asyncDispose]: async () => void (await Promise.all(gateways.map(killFirst))) };
  expect((await gateways[0]?.send("PUT", "/web"))?.status).toBe(200);
  expect((await gateways[0]?.send("PUT", "/web?notification", { body: RULES }))?.status).toBe(200);

  const told = (path: string) =>
    receiver.records
      .filter(({ s3 }) => `/web/${s3.object.key}` === path)
      .map(({ s3 }) => Number.parseInt(s3.object.sequencer.slice(-10), 16));
  const paths = ["/web/a", "/web/b/c", "/web/a"];
  const writers = new SteadyWriters(cluster.address, paths);
  const more = async (what: string) => {
    const before = receiver.told.length;
    await until(() => receiver.told.length > before + 5, `notifications ${what}`);
  };

  await more("at first");
  await killFirst();
  gateways.push(await start());
  await more("from the second gateway");
  await receiver.stop();
  await Bun.sleep(3_000); // the length of the webhook's outage
  await killFirst();
  await cluster.supernode.stop("SIGKILL");
  receiver.start();
  await cluster.supernode.start();
  await more("from the third gateway");
  await cluster.node(1).stop("SIGKILL");
  await more("without dn-2");
  await writers.end();
  await until(() => paths.every((path) => writers.areAllIn(told(path), path)), "all versions");

  for (const path of paths) expectAllInOrder(told(path));
});
