/** `--audit-webhook` and MINIO_AUDIT_WEBHOOK_*. */
import { expect, test } from "bun:test";
import { auditWebhooksOf } from "../../src/cli/serve/audit-webhook-flag.ts";
import { minioAuditOf } from "../../src/cli/serve/minio-audit.ts";

const variables = (settings: Readonly<Record<string, string>>): Record<string, string> =>
  Object.fromEntries(Object.entries(settings).map(([name, value]) => [`MINIO_AUDIT_WEBHOOK_${name}`, value]));

test("MinIO's variables define several webhooks, and one that is not enabled has no effect", () => {
  const env = variables({
    ENABLE: "on",
    ENDPOINT: "http://anna:a%40b@127.0.0.1:1/audit",
    ENABLE_siem: '"on"',
    ENDPOINT_siem: "https://127.0.0.1:2",
    AUTH_TOKEN_siem: "plain",
    BATCH_SIZE_siem: "5",
    QUEUE_DIR_siem: "/queue",
    MAX_RETRY_siem: "4",
    RETRY_INTERVAL_siem: "500ms",
    ENABLE_old: "off",
    ENDPOINT_old: "nonsense",
  });
  expect(auditWebhooksOf(undefined, env)).toMatchObject([
    { name: "_", url: "http://127.0.0.1:1/audit", authorization: `Basic ${btoa("anna:a@b")}`, batchSize: 1, attemptsMax: 0 },
    { name: "siem", authorization: "plain", batchSize: 5, queueDirectory: "/queue", attemptsMax: 4, retryMs: 500 },
  ]);
});

test("all problems are named at once, without any value", () => {
  const wrong = { ENDPOINT: "hush", AUTH_TOKEN: "hush\nhush", QUEUE_SIZE: "0", HTTP_TIMEOUT: "hush", CLIENT_CERT: "/hush/none" };
  const { problems } = minioAuditOf(variables({ ENABLE: "on", ...wrong, ENABLE_b: "hush" }));
  expect(problems.map((problem) => problem.split(" ")[0]).sort()).toEqual(
    Object.keys(variables({ ...wrong, CLIENT_KEY: "", ENABLE_b: "" })).sort(),
  );
  expect(problems.join()).not.toContain("hush");
});

test("the flag takes its token from a variable, with Bearer unless the token has a scheme", () => {
  const headerFor = (token: string) =>
    auditWebhooksOf("http://127.0.0.1:1", { QDFS_AUDIT_WEBHOOK_TOKEN: token })[0]?.authorization;
  expect(["abc", "Splunk abc", ""].map(headerFor)).toEqual(["Bearer abc", "Splunk abc", undefined]);
  expect(() => auditWebhooksOf("http://anna:hush@127.0.0.1:1", {})).toThrow("others can see the password");
  expect(() => auditWebhooksOf("127.0.0.1:1", {})).toThrow("takes an http or https URL");
  expect(() => auditWebhooksOf(undefined, { QDFS_AUDIT_WEBHOOK_TOKEN: "abc" })).toThrow("needs --audit-webhook");
});
