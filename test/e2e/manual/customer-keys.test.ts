/** Runs the manual's commands for SSE-C over HTTPS, with the AWS CLI, mc and rclone. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { makeCertificate } from "../../../src/tools/bench/stores/three-machines.ts";
import { installClients } from "../../frontends/s3/clients/install.ts";
import { LONG } from "../../support/long.ts";
import { launch } from "../../support/qdfs-server.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { TypedDocument } from "../typed.ts";

const newDir = temporaryDirs();
const AWS = "AWS_EC2_METADATA_DISABLED=true aws";

test.if(LONG)("the manual stores and reads objects of SSE-C with three clients, and changes a key", async () => {
  await installClients();
  const [certificates, accessLog] = [newDir(), join(newDir(), "access.log")];
  const ca = makeCertificate(certificates, ["127.0.0.1"]);
  await using server = await launch(newDir(), ["--certs-dir", certificates, "--access-log", accessLog]);
  await server.ready;
  const { accessKey, secretKey } = server;
  const endpoint = server.endpoint.replace("http:", "https:");
  await using guide = await TypedDocument.open("docs/operations/security.md", "docs/reference/encryption.md");
  const keys = `aws_access_key_id = ${accessKey}\naws_secret_access_key = ${secretKey}`;
  await guide.write(".aws/config", `[default]\nregion = us-east-1\nendpoint_url = ${endpoint}\nca_bundle = ${ca}\n${keys}\n`);
  const remote = `type = s3\nprovider = Other\nendpoint = ${endpoint}\naccess_key_id = ${accessKey}\nsecret_access_key = ${secretKey}`;
  await guide.write(".config/rclone/rclone.conf", `[qdfs]\n${remote}\nupload_cutoff = 8M\n`);
  await guide.write(".mc/certs/CAs/store.crt", readFileSync(ca, "utf8"));
  await guide.run(`mc alias set qdfs ${endpoint} ${accessKey} ${secretKey} && mc mb qdfs/vault`);
  const tools = { "aws s3": `${AWS} s3`, "rclone copyto": `rclone --ca-cert ${ca} copyto` };

  await guide.type("key");
  // Each client uploads the larger file in parts.
  for (const sizeBytes of [1_000, 20_000_003]) {
    await guide.run(`openssl rand ${sizeBytes} > report.pdf`);
    for (const client of ["aws", "mc", "rclone"]) {
      await guide.type(client === "rclone" ? "rclone-key" : client, tools);
      const get = `${AWS} s3api get-object --bucket vault --key by-${client}.pdf got`;
      await guide.run(`cmp report.pdf from-${client}.pdf`);
      await guide.run(`${get} --sse-customer-algorithm AES256 --sse-customer-key fileb://object.key && cmp report.pdf got`);
      await expect(guide.run(get)).rejects.toThrow("SSE-C");
    }
  }
  await guide.type("change", tools);
  const read = (key: string) =>
    guide.run(`${AWS} s3 cp s3://vault/by-aws.pdf - --sse-c AES256 --sse-c-key fileb://${key} | cmp - report.pdf`);
  await read("new.key");
  await expect(read("object.key")).rejects.toThrow("403");
  const logged = readFileSync(accessLog, "utf8");
  expect([logged.includes("by-mc.pdf"), logged.includes((await guide.run("base64 < object.key")).trim())]).toEqual([true, false]);
});
