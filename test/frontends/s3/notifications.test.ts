/** Buckets notify webhooks: real gateways, a real cluster, and a real web server that is away for a while. */

import { afterAll, beforeAll, beforeEach, describe, expect, spyOn, test } from "bun:test";
import { createHmac } from "node:crypto";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { serveUpS3 } from "../../../src/cli/serve/up-s3.ts";
import { overdueWebhookFindings, webhookFindings } from "../../../src/core/doctor/webhooks.ts";
import { Buckets } from "../../../src/frontends/buckets/buckets.ts";
import { webhookDelays } from "../../../src/frontends/doctor/webhook-delays.ts";
import { webhookRefusals } from "../../../src/frontends/doctor/webhook-refusals.ts";
import { LONG } from "../../support/long.ts";
import { until } from "../../support/patience.ts";
import { Receiver, webhookAt } from "./receiver.ts";
import { ServedS3 } from "./served.ts";

const ARN = "arn:minio:sqs::index:webhook";

interface Rule {
  readonly arn?: string;
  readonly events?: readonly string[];
  readonly prefix?: string;
  readonly suffix?: string;
}

function configuration(...rules: readonly Rule[]): string {
  const all = rules.map(({ arn = ARN, events = ["s3:ObjectCreated:*", "s3:ObjectRemoved:*"], ...filters }, at) => {
    const names = events.map((event) => `<Event>${event}</Event>`).join("");
    const filter = Object.entries(filters).map(
      ([name, value]) => `<FilterRule><Name>${name}</Name><Value>${value}</Value></FilterRule>`,
    );
    const key = filter.length === 0 ? "" : `<Filter><S3Key>${filter.join("")}</S3Key></Filter>`;
    return `<QueueConfiguration><Id>r${at}</Id><Queue>${arn}</Queue>${names}${key}</QueueConfiguration>`;
  });
  return `<NotificationConfiguration>${all.join("")}</NotificationConfiguration>`;
}

const VERSIONING = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>";

let receiver: Receiver;
let other: Receiver;
let s3: ServedS3;

beforeAll(async () => {
  receiver = new Receiver();
  other = new Receiver();
  const targets = [webhookAt("index", receiver.url, "a secret"), webhookAt("other-one", other.url)];
  s3 = await ServedS3.start({ targets });
  await Promise.all(Object.entries(BUCKETS).map(makeBucket));
});

afterAll(async () => {
  await s3[Symbol.asyncDispose]();
  receiver[Symbol.dispose]();
  other[Symbol.dispose]();
});

beforeEach(() => {
  receiver.told.length = 0;
  other.told.length = 0;
});

/** The rules of each bucket. */
const BUCKETS: Readonly<Record<string, readonly Rule[]>> = {
  all: [{}],
  some: [
    { prefix: "in/", suffix: ".jpg", events: ["s3:ObjectCreated:*"] },
    { arn: "arn:minio:sqs:us-east-1:other-one:webhook", events: ["s3:ObjectRemoved:Delete"] },
  ],
  reads: [{ suffix: ".jpg", events: ["s3:ObjectAccessed:*"] }],
  kept: [{}],
  moved: [{}],
  away: [{}, { arn: "arn:minio:sqs::other-one:webhook" }],
  refused: [{}],
  late: [{}],
  picky: [{}],
};

/** It takes some seconds until a gateway has seen new rules, so all are made at once. */
async function makeBucket([name, rules]: [string, readonly Rule[]]): Promise<void> {
  expect((await s3.send("PUT", `/${name}`)).status).toBe(200);
  const { status, text } = await s3.send("PUT", `/${name}?notification`, configuration(...rules));
  expect([status, text]).toEqual([200, ""]);
}

/** The code and the message of a refusal. */
async function refusal(...rules: readonly Rule[]): Promise<string> {
  const { xml } = await s3.send("PUT", "/plain?notification", configuration(...rules));
  return `${xml?.textOf("Code")}: ${xml?.textOf("Message")}`;
}

const seen = async (count: number, from = receiver) => await until(() => from.told.length >= count);

test("a webhook is notified of the successful reads that its rule matches", async () => {
  for (const key of ["a.txt", "a.jpg"]) await s3.client.put(`/reads/${key}`, Buffer.from("1"), { by: "anna" });
  for (const key of ["a.txt", "missing.jpg", "a.jpg"]) await s3.send("GET", `/reads/${key}`);
  await s3.send("HEAD", "/reads/a.jpg");
  await seen(2);
  const events = receiver.records.map((record) => `${record.eventName} ${record.s3.object.key}`);
  expect(events.sort()).toEqual(["ObjectAccessed:Get a.jpg", "ObjectAccessed:Head a.jpg"]);
  expect(receiver.records[0]?.userIdentity).not.toEqual({ principalId: "anna" });
});

test("an object that is fetched after a move is not announced, but one that is restored later is", async () => {
  const buckets = new Buckets(s3.client, realRuntime("warn"));
  const putOld = (key) => s3.client.put(`/moved/${key}`, Buffer.from("old"), { originalAtMs: 1_000_000 });
  await buckets.changeEverywhere("moved", () => ({ leftOut: "pending" }), "");
  await putOld("fetched");
  await s3.send("DELETE", "/moved/fetched");
  await until(() => receiver.events.includes("Delete fetched"));
  await buckets.changeEverywhere("moved", () => ({ leftOut: "fetched", fetchedAtMs: Date.now() - 60_000 }), "");
  await putOld("restored");
  await seen(2);
  expect(receiver.events).toEqual(["Delete fetched", "Put restored"]);
});

test("`mc admin info` gets the ARNs of the webhooks", async () => {
  const { text } = await s3.send("GET", "/minio/admin/v3/info");
  expect(JSON.parse(text).sqsARN).toEqual([ARN, "arn:minio:sqs::other-one:webhook"]);
});

test("a webhook learns how objects are made and deleted, in the words of S3", async () => {
  await s3.send("PUT", "/all/folder/"); // of such objects it learns nothing
  const { headers } = await s3.send("PUT", "/all/summer/a%20b%2B%C3%BC.txt", "hello", {
    "content-type": "video/mp4",
    "x-amz-meta-meeting-room": "blue",
  });
  await s3.send("PUT", "/all/copy", "", { "x-amz-copy-source": "/all/summer/a%20b%2B%C3%BC.txt" });
  const upload = (await s3.send("POST", "/all/parts?uploads")).xml?.textOf("UploadId");
  const { headers: part } = await s3.send("PUT", `/all/parts?uploadId=${upload}&partNumber=1`, "text");
  const parts = `<Part><PartNumber>1</PartNumber><ETag>${part.get("etag")}</ETag></Part>`;
  await s3.send("POST", `/all/parts?uploadId=${upload}`, `<CompleteMultipartUpload>${parts}</CompleteMultipartUpload>`);
  await s3.send("PUT", "/all/copied-parts", "", { "x-amz-copy-source": "/all/parts" });
  expect((await s3.send("HEAD", "/all/copied-parts")).headers.has("x-qdfs-made-by")).toBe(false);
  await sendForm("all", "form");
  await s3.client.put("/all/from-qdfs", Buffer.from("1"), { by: "anna" });
  await s3.send("DELETE", "/all/copy");
  await seen(7);
  const created = ["Put summer/a+b+ü.txt", "Copy copy", "CompleteMultipartUpload parts", "Copy copied-parts", "Post form"];
  expect(receiver.events.toSorted()).toEqual([...created, "Put from-qdfs", "Delete copy"].toSorted());
  expect(receiver.events.indexOf("Copy copy")).toBeLessThan(receiver.events.indexOf("Delete copy"));
  for (const { requestParameters, s3: about } of receiver.records)
    expect(requestParameters.sourceIPAddress).toBe(about.object.key === "from-qdfs" ? "" : "127.0.0.1");

  const { EventName, Key, Records } = receiver.told.find((one) => one.Key.includes("summer")) ?? {};
  expect([EventName, Key]).toEqual(["s3:ObjectCreated:Put", "all/summer/a b+ü.txt"]);
  expect(Records).toMatchObject([
    {
      eventVersion: "2.1",
      eventSource: "aws:s3",
      awsRegion: "us-east-1",
      eventName: "ObjectCreated:Put",
      userIdentity: { principalId: s3.gateway.accessKey },
      s3: {
        configurationId: "r0",
        bucket: { name: "all", arn: "arn:aws:s3:::all" },
        object: { key: "summer/a+b%2B%C3%BC.txt", size: 5, eTag: headers.get("etag")?.replaceAll('"', "") },
      },
    },
  ]);
  expect(Records[0].s3.object).toMatchObject({
    contentType: "video/mp4",
    userMetadata: { "X-Amz-Meta-Meeting-Room": "blue", "content-type": "video/mp4" },
  });
  expect(Math.abs(Date.parse(Records?.[0]?.eventTime ?? "") - Date.now())).toBeLessThan(600_000);
  expect(receiver.headers[0]?.get("authorization")).toBe("Bearer a secret");
  expect(receiver.records.find(({ s3 }) => s3.object.key === "from-qdfs")?.userIdentity).toEqual({ principalId: "anna" });
});

test("rules select keys and events, and each webhook gets its own", async () => {
  for (const key of ["in/a.jpg", "in/a.txt", "out/a.jpg", "in/b.jpg"]) await s3.send("PUT", `/some/${key}`, key);
  await s3.send("DELETE", "/some/in/a.jpg");
  await s3.send("PUT", "/some/in/z.jpg", "the last one");
  await seen(3);
  await seen(1, other);
  expect(receiver.events.toSorted()).toEqual(["Put in/a.jpg", "Put in/b.jpg", "Put in/z.jpg"]);
  expect(other.events).toEqual(["Delete in/a.jpg"]);
});

test("in a bucket with versioning, it learns of each version and of delete markers", async () => {
  await s3.send("PUT", "/kept?versioning", VERSIONING);
  const ids: unknown[] = [];
  for (const text of ["1", "22"]) ids.push((await s3.send("PUT", "/kept/a", text)).headers.get("x-amz-version-id"));
  ids.push((await s3.send("DELETE", "/kept/a")).headers.get("x-amz-version-id"));
  await seen(3);
  for (const id of ids) await s3.send("DELETE", `/kept/a?versionId=${id}`); // this makes no version
  await s3.send("PUT", "/kept/b", "1");
  await seen(4);
  expect(receiver.events).toEqual(["Put a", "Put a", "DeleteMarkerCreated a", "Put b"]);
  const objects = receiver.records.slice(0, 3).map((record) => record.s3.object);
  const found: unknown = objects.map(({ versionId, size }) => [versionId, size]);
  expect(found).toEqual([
    [ids[0], 1],
    [ids[1], 2],
    [ids[2], undefined],
  ]);
  const sequencers = objects.map(({ sequencer }) => sequencer);
  expect(sequencers).toEqual([...new Set(sequencers)].sort());
});

test("while a webhook is away, others go on, and it misses nothing, although the gateway is restarted", async () => {
  await s3.send("PUT", "/away/a", "1");
  await seen(1);
  await receiver.stop();
  for (const text of ["2", "3"]) await s3.send("PUT", "/away/a", text);
  await seen(3, other);
  await until(async () => /webhook="#\d+",outcome="failed"} [1-9]/.test(await metrics()));
  const [, away] = /(webhook="#\d+"),outcome="failed"} [1-9]/.exec(await metrics());
  expect(await metrics()).toMatch(new RegExp(`^qdfs_webhook_delay_seconds{${away}} 0?[.1-9]`, "m"));
  await s3.gateway.drain();
  await s3.client.put("/away/a", Buffer.from("4"));
  s3.gateway = await s3.serve();
  await seen(4, other);
  receiver.start();
  await seen(4);
  expect(receiver.records.map((record) => record.s3.object.size)).toEqual([1, 1, 1, 1]);
  expect(receiver.records.map((record) => record.s3.object.sequencer)).toEqual(
    other.records.map((record) => record.s3.object.sequencer),
  );
  await until(async () => (await metrics()).includes(`qdfs_webhook_delay_seconds{${away}} 0\n`));
});

test.if(LONG)(
  "the doctor names a webhook whose notifications are overdue, whether its web server or its gateway is away",
  async () => {
    const delays = async () =>
      (await webhookDelays(s3.client, new Buckets(s3.client, realRuntime()))).filter(({ bucket }) => bucket === "late");
    await s3.gateway.drain();
    await s3.client.put("/late/a", Buffer.from("1"));
    await until(async () => (await delays()).length > 0);
    await receiver.stop();
    s3.gateway = await s3.serve();
    await until(async () => (await delays())[0]?.isServed === true);
    expect(overdueWebhookFindings({ webhookDelays: await delays() })).toEqual([]);
    {
      using _ = spyOn(s3.client, "freshTimeMs").mockResolvedValue(Date.now() + 2 * 3_600_000);
      expect(overdueWebhookFindings({ webhookDelays: await delays() })[0].what).toContain("waited for the webhook index for 2");
    }
    receiver.start();
    await until(async () => (await delays()).length === 0);
  },
);

test("what a webhook refuses is sent again, and a redirection is a refusal", async () => {
  receiver.status = 302;
  await s3.send("PUT", "/refused/a", "1");
  await until(() => receiver.refused >= 2);
  receiver.status = 200;
  await seen(1);
  expect(receiver.events).toEqual(["Put a"]);
});

test.if(LONG)("an object that the webhook refuses holds up no others, survives a restart, and arrives in order", async () => {
  receiver.refusedKeys.add("picky/unwanted");
  await s3.send("PUT", "/picky/unwanted", "1");
  await s3.send("PUT", "/picky/unwanted", "22");
  for (let count = 0; count < 70; count += 1) await s3.send("PUT", `/picky/file-${count}`, "x");
  await seen(70);
  await s3.gateway.drain();
  expect(webhookFindings({ refusals: await webhookRefusals(s3.client, realRuntime()) })).toMatchObject([
    { kind: "webhook-refuses", severity: "warning", count: 1, examples: ["picky/unwanted: HTTP status 400"] },
  ]);

  await s3.client.remove("/picky/unwanted");
  s3.gateway = await s3.serve();
  await s3.send("PUT", "/picky/later", "x");
  await until(() => receiver.events.includes("Put later"));
  const [, refused] = /^(qdfs_webhook_refused_objects{webhook="#\d+"}) 1$/m.exec(await metrics());
  receiver.refusedKeys.clear();
  await until(async () => (await metrics()).includes(`${refused} 0\n`));
  const own = receiver.records.filter(({ s3 }) => s3.object.key === "unwanted");
  expect(own.map(({ s3 }) => s3.object.size)).toEqual([1, 2, undefined]);
  expect(receiver.told.length).toBe(74);
});

describe("the configuration of a bucket", () => {
  beforeAll(async () => {
    await s3.send("PUT", "/plain");
  });

  test("is kept as it was sent, until an empty one replaces it", async () => {
    const sent = configuration({ prefix: "a&amp;b/" }, { suffix: ".jpg", events: ["s3:ObjectCreated:Put"] });
    const read = async () => (await s3.send("GET", "/plain?notification")).text.replace(/ xmlns="[^"]*"|<\?.*\n/g, "");
    expect(await read()).toBe(configuration());
    expect((await s3.send("PUT", "/plain?notification", sent)).status).toBe(200);
    expect(await read()).toBe(sent);
    expect((await s3.send("PUT", "/plain?notification", configuration())).status).toBe(200);
    expect(await read()).toBe(configuration());
  });

  test("gets an unused ID for each new rule", async () => {
    const sent = configuration({}, { prefix: "a" }, { prefix: "b" })
      .replace("<Id>r0</Id>", "<Id>rule-2</Id>")
      .replaceAll(/<Id>r[12]<.Id>/g, "");
    expect((await s3.send("PUT", "/plain?notification", sent)).status).toBe(200);
    const { text } = await s3.send("GET", "/plain?notification");
    expect([...text.matchAll(/<Id>(.*?)</g)].map(([, id]) => id)).toEqual(["rule-2", "rule-1", "rule-3"]);
  });

  test("can only name webhooks that the operator has allowed", async () => {
    const cannot = "InvalidArgument: Unable to validate the following destination configurations";
    for (const arn of ["arn:minio:sqs::strange:webhook", "http://10.0.0.1/", "arn:aws:sqs:us-east-1:1:index"])
      expect(await refusal({ arn })).toStartWith(`${cannot}: ${arn}. This gateway has only ${ARN}, `);
  });

  test("is refused if it asks for what would never come", async () => {
    expect(await refusal({ events: ["s3:ObjectRestore:*"] })).toStartWith(
      "NotImplemented: qdfs does not support the event s3:Ob",
    );
    expect(await refusal({ events: [] })).toStartWith("MalformedXML");
    const topic = "<TopicConfiguration><Topic>a</Topic><Event>s3:ObjectCreated:*</Event></TopicConfiguration>";
    const sent = `<NotificationConfiguration>${topic}</NotificationConfiguration>`;
    expect((await s3.send("PUT", "/plain?notification", sent)).status).toBe(501);
  });
});

test.if(LONG)("works in a secure cluster, where the gateway writes nothing else in its own name", async () => {
  await using secure = await ServedS3.start({}, (admin) =>
    serveUpS3(realRuntime("warn"), admin, 0, {
      targets: [webhookAt("index", receiver.url), { ...webhookAt("minio", other.url), format: "minio" }],
    }),
  );
  await secure.send("PUT", "/photos");
  expect(
    (await secure.send("PUT", "/photos?notification", configuration({}, { arn: "arn:minio:sqs::minio:webhook" }))).status,
  ).toBe(200);
  await secure.send("PUT", "/photos/a", "1");
  await seen(1);
  expect(receiver.records[0]?.userIdentity).toEqual({ principalId: "s3-of-up" });
  await seen(1, other);
  expect(other.records[0]?.userIdentity).toEqual({ principalId: secure.gateway.accessKey });
  await secure.gateway.drain();
  await secure.client.put("/photos/b", Buffer.from("2"));
  secure.gateway = await secure.serve();
  await seen(2);
  expect(receiver.events).toEqual(["Put a", "Put b"]); // so the position was stored
});

/** Uploads an object as an HTML form does. */
async function sendForm(bucket: string, key: string): Promise<void> {
  const { endpoint, accessKey, secretKey } = s3.gateway;
  const expiration = new Date(Date.now() + 3_600_000).toISOString();
  const policy = btoa(JSON.stringify({ expiration, conditions: [{ bucket }, { key }] }));
  const signature = createHmac("sha1", secretKey).update(policy).digest("base64");
  const form = new FormData();
  const fields = Object.entries({ key, AWSAccessKeyId: accessKey, policy, signature, file: "text" });
  for (const [name, value] of fields) form.append(name, value);
  expect((await fetch(`${endpoint}/${bucket}`, { method: "POST", body: form })).status).toBe(204);
}

async function metrics(): Promise<string> {
  return await (await fetch(`${s3.gateway.endpoint}/.metrics`)).text();
}
