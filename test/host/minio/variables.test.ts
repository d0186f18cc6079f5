/** Runs a real MinIO with webhooks and a KMS key, and then qdfs on its volume with the same variables. */
import { expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { sealBody } from "../../../src/frontends/s3/admin/sealed-body.ts";
import { startMinio } from "../../frontends/s3/minio/server.ts";
import { builtBinary, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { launch, ROOT_KEY } from "../../support/qdfs-server.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { type Access, keyOf, send, statusOf } from "./requests.ts";

const newDir = temporaryDirs();
const USER = "r&d";
const kmsKey = (byte: number): string => `my-key:${Buffer.alloc(32, byte).toString("base64")}`;

async function fill(minio: Access): Promise<void> {
  const put = async (name: string, query = "", body: string | Buffer = ""): Promise<void> => {
    const answer = await send(minio, "PUT", name, { query, body });
    expect(answer.status, answer.text()).toBe(200);
  };
  const rule = (name: string): string =>
    `<QueueConfiguration><Event>s3:ObjectCreated:*</Event><Queue>arn:minio:sqs::${name}:webhook</Queue></QueueConfiguration>`;
  await put("photos");
  await put("photos", "notification=", `<NotificationConfiguration>${rule("_")}${rule("Two")}</NotificationConfiguration>`);
  await put("photos/old", "", "content");
  const aes = "<ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault>";
  await put(
    "photos",
    "encryption=",
    `<ServerSideEncryptionConfiguration><Rule>${aes}</Rule></ServerSideEncryptionConfiguration>`,
  );
  const [name, user] = [encodeURIComponent(USER), JSON.stringify({ secretKey: `${USER}-secret`, status: "enabled" })];
  const sealed = await sealBody(Buffer.from(user), ROOT_KEY.secretKey, realRuntime("quiet").random);
  await put("minio/admin/v3/add-user", `accessKey=${name}`, sealed);
  await put("minio/admin/v3/set-user-or-group-policy", `isGroup=false&policyName=readonly&userOrGroup=${name}`);
}

// Without AES instructions, MinIO encrypts with ChaCha20.
test.if(LONG).each([
  ["", ""],
  ["2023.08.23", ""],
  ["2023.08.23", "cpu.aes=off"],
])("webhooks, users and default encryption survive a move from MinIO %s %s", async (release, GODEBUG) => {
  const heard: string[] = [];
  const fetch = async (request: Request): Promise<Response> => {
    const text = await request.text();
    if (text) heard.push(`${request.url} ${request.headers.get("authorization")} ${JSON.parse(text).Key}`);
    return new Response();
  };
  await using receiver = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch });
  const variables = {
    GODEBUG,
    MINIO_KMS_SECRET_KEY: kmsKey(1),
    MINIO_NOTIFY_WEBHOOK_ENABLE: "on",
    MINIO_NOTIFY_WEBHOOK_ENDPOINT: `http://127.0.0.1:${receiver.port}/one`,
    MINIO_NOTIFY_WEBHOOK_AUTH_TOKEN: "token",
    MINIO_NOTIFY_WEBHOOK_ENABLE_Two: "true",
    MINIO_NOTIFY_WEBHOOK_ENDPOINT_Two: `http://me:p%40ss@127.0.0.1:${receiver.port}/two`,
  };
  const home = newDir();
  const root = join(home, "drive");
  {
    await using minio = await startMinio(home, { release, ...ROOT_KEY, variables });
    await fill(minio);
    await until(() => heard.length === 2, "MinIO has notified both webhooks");
  }
  const expected = heard.splice(0).map((line) => line.replace(/old$/, "new"));
  const expectOtherKeysRefused = async (): Promise<void> => {
    for (const MINIO_KMS_SECRET_KEY of ["", kmsKey(2)]) {
      await using refused = await launch(root, [], builtBinary(), { ...variables, MINIO_KMS_SECRET_KEY });
      await expect(refused.ready).rejects.toThrow("MINIO_KMS_SECRET_KEY");
    }
  };
  await expectOtherKeysRefused();
  expect(existsSync(join(root, ".qdfs"))).toBe(false);
  {
    await using server = await launch(root, [], builtBinary(), variables);
    await server.ready;
    const { text, headers } = await send(keyOf(server, USER), "GET", "photos/old");
    expect([text(), headers.get("x-amz-server-side-encryption")]).toEqual(["content", "AES256"]);
    expect((await send(server, "GET", "photos", { query: "encryption=" })).text()).toContain("AES256");
    expect(await statusOf(server, "PUT", "photos/new")).toBe(200);
    await until(() => heard.length >= 2, "qdfs has notified both webhooks");
    expect(heard.sort()).toEqual(expected.sort());
  }
  await expectOtherKeysRefused();
});
