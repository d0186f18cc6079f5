/**
 * Fills a real MinIO at random, stops it, and starts qdfs on its directory. The copy is killed at random points. Afterwards, qdfs
 * must answer like MinIO, also to MinIO's users. QDFS_SEED repeats a run, except for the moments of the kills.
 */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { isSamePolicy } from "../../../src/frontends/iam/users/named-policies.ts";
import { parseXml } from "../../../src/frontends/s3-protocol/parse-xml.ts";
import { readMoveRecord } from "../../../src/host/minio/migration-record.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import { installClients } from "../../frontends/s3/clients/install.ts";
import { startMinio } from "../../frontends/s3/minio/server.ts";
import { bytesOf, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { launch, ROOT_KEY } from "../../support/qdfs-server.ts";
import { SEED } from "../../support/seed.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { answersOf, ok, versionsIn } from "./answers.ts";
import { type Access, keyOf, send, statusOf } from "./requests.ts";
import { hashesIn, policyOf, statement } from "./writer.ts";

const newDir = temporaryDirs();
const STEPS = 500;
const BUCKETS = ["plain", "super", "versions", "late", "suspended", "locked"];
const KEYS = ["a", "a.txt", "dir/", "dir/a", "dir/b/c", "x/xl.meta", " s ", "ü/😀", "a+b&c=%20", "w\\e", "public/1", "public/2"];
const SIZES = [0, 1, 700, 5_000, 65_536, 65_537, 131_072, 200_000, 1 << 20, (1 << 20) + 1];
const HEADERS = {
  "content-type": "image/png",
  "cache-control": "no-cache",
  "content-language": "de",
  "content-disposition": 'attachment; filename="a b"',
  "content-encoding": "br",
  expires: "Tue, 01 Jan 2030 00:00:00 GMT",
  "x-amz-meta-color": "dark red",
  "x-amz-storage-class": "REDUCED_REDUNDANCY",
  "x-amz-tagging": "k=v%20w&empty=",
};
const USERS = ["anna", "bert", "carl", "dora", "eric"];
const ACCOUNTS = ["whole", "narrow", "stopped", "dated", "of-root", "of-bert"];

let state = SEED;
const below = (count: number) => Bun.hash.xxHash32(String(state++), SEED) % count;
const oneOf = (items) => items[below(items.length)];
const inDays = (days: number) => new Date(Date.now() + days * 86_400_000).toISOString().replace(/\.\d+/, "");

function setVersioning(access: Access, bucket: string, status: string) {
  const body = `<VersioningConfiguration><Status>${status}</Status></VersioningConfiguration>`;
  return ok(access, "PUT", bucket, { query: "versioning", body });
}

async function putInParts(access: Access, name: string): Promise<void> {
  const id = parseXml((await ok(access, "POST", name, { query: "uploads" })).text()).textOf("UploadId");
  let parts = "";
  for (const [number, body] of [
    [1, bytesOf(5 << 20, below(1_000))],
    [2, bytesOf(1 + below(300_000), below(1_000))],
  ]) {
    const { headers } = await ok(access, "PUT", name, { query: `partNumber=${number}&uploadId=${id}`, body });
    parts += `<Part><PartNumber>${number}</PartNumber><ETag>${headers.get("etag")}</ETag></Part>`;
  }
  // Some uploads stay unfinished.
  if (below(4) > 0)
    await ok(access, "POST", name, {
      query: `uploadId=${id}`,
      body: `<CompleteMultipartUpload>${parts}</CompleteMultipartUpload>`,
    });
}

async function put(access: Access, name: string): Promise<void> {
  const body = bytesOf(below(3) === 0 ? oneOf(SIZES) : below(3_000), below(1_000));
  const headers = Object.fromEntries(Object.entries(HEADERS).filter(() => below(4) === 0));
  const crc = Buffer.alloc(4);
  crc.writeUInt32BE(crc32(body));
  const checksums = [
    {},
    { crc32: crc.toString("base64") },
    { sha1: Bun.SHA1.hash(body, "base64") },
    { sha256: Bun.SHA256.hash(body, "base64") },
  ];
  for (const [algorithm, value] of Object.entries(oneOf(checksums))) headers[`x-amz-checksum-${algorithm}`] = value;
  if (name.startsWith("locked/") && !name.endsWith("/") && below(2) === 0) {
    headers["x-amz-object-lock-mode"] = oneOf(["GOVERNANCE", "COMPLIANCE"]);
    headers["x-amz-object-lock-retain-until-date"] = inDays(1 + below(50));
  }
  await ok(access, "PUT", name, {
    headers,
    body: name.endsWith("/") ? undefined : body,
    ...(name.endsWith("/") && { headers: {} }),
  });
}

/** Requests for objects that do not exist, or are locked, may fail. */
async function change(access: Access): Promise<void> {
  const bucket = oneOf(BUCKETS);
  const name = `${bucket}/${below(2) === 0 ? oneOf(KEYS) : `many/${below(40)}`}`;
  const kind = name.endsWith("/") ? 0 : below(100);
  if (kind < 62) await put(access, name);
  else if (kind < 64) await putInParts(access, name);
  else if (kind < 78) await ok(access, "DELETE", name);
  else if (kind < 84) await send(access, "PUT", name, { headers: { "x-amz-copy-source": `${bucket}/many/${below(40)}` } });
  else if (kind < 90) {
    const body = `<Tagging><TagSet><Tag><Key>n</Key><Value>${below(9)} +/=</Value></Tag></TagSet></Tagging>`;
    await send(access, "PUT", name, { query: "tagging", body });
  } else if (kind < 95)
    await send(access, "PUT", name, {
      query: "legal-hold",
      body: `<LegalHold><Status>${oneOf(["ON", "OFF"])}</Status></LegalHold>`,
    });
  else {
    const version = oneOf([undefined, ...(await versionsIn(access, bucket))]);
    if (version) await send(access, "DELETE", `${bucket}/${version.Key}`, { query: `versionId=${version.VersionId}` });
  }
}

async function fill(access: Access, home: string): Promise<void> {
  const env = {
    HOME: home,
    PATH: process.env.PATH,
    MC_HOST_m: access.endpoint.replace("//", `//${access.accessKey}:${access.secretKey}@`),
  };
  const mc = async (line: string) => expect(await runCommand("mc", line.split(" "), { env })).toMatchObject({ exit: 0 });
  const file = (name: string, ...statements) => {
    writeFileSync(join(home, name), JSON.stringify(policyOf(...statements)));
    return join(home, name);
  };
  for (const bucket of [...BUCKETS, "empty"])
    await ok(access, "PUT", bucket, { headers: bucket === "locked" ? { "x-amz-bucket-object-lock-enabled": "true" } : {} });
  for (const bucket of ["versions", "suspended"]) await setVersioning(access, bucket, "Enabled");
  for (let step = 0; step < STEPS; step += 1) {
    await change(access);
    if (step !== STEPS / 2) continue;
    await setVersioning(access, "late", "Enabled");
    await setVersioning(access, "suspended", "Suspended");
    await mc("retention set --default governance 2d m/locked");
  }
  for (const bucket of BUCKETS)
    for (const key of ["public/probe", "probe"]) await ok(access, "PUT", `${bucket}/${key}`, { body: "probe" });
  for (const line of ["anonymous set download m/plain/public", "anonymous set public m/super", "tag set m/plain team=x"])
    await mc(line);
  for (const line of ["quota set m/versions --size 5GiB", "ilm rule add --expire-days 300 --prefix dir/ m/versions"])
    await mc(line);
  const randomStatement = (effect) =>
    statement(effect, oneOf(["*", "GetObject", "PutObject"]), `${oneOf(BUCKETS)}/${oneOf(["*", "public/*"])}`);
  const randomPolicy = (name) => file(name, ...["Allow", "Allow", "Allow", "Deny"].map(randomStatement));
  for (const name of ["one", "two"]) await mc(`admin policy create m ${name} ${randomPolicy(name)}`);
  const policies = ["one", "two", "readonly", "writeonly", "readwrite"];
  for (const name of USERS) await mc(`admin user add m ${name} ${name}-secret`);
  for (const name of USERS.slice(0, -1))
    await mc(`admin policy attach m ${name === "anna" ? "readwrite" : oneOf(policies)} --user ${name}`);
  for (const group of ["team", "former"]) {
    await mc(`admin group add m ${group} ${group === "team" ? oneOf(["carl", "eric"]) : "bert"} dora`);
    await mc(`admin policy attach m ${group === "team" ? oneOf(policies) : "readwrite"} --group ${group}`);
  }
  const account = (user, name, flags = "") =>
    mc(`admin user svcacct add m ${user} --access-key ${name} --secret-key ${name}-secret${flags}`);
  for (const name of ["whole", "stopped"]) await account("anna", name);
  await account("anna", "narrow", ` --policy ${randomPolicy("narrow")}`);
  await account("carl", "dated", ` --expiry ${inDays(30).slice(0, 10)}`);
  await account(access.accessKey, "of-root", ` --policy ${randomPolicy("of-root")}`);
  await account("bert", "of-bert");
  for (const line of ["user svcacct disable m stopped", "user disable m bert", "group disable m former"])
    await mc(`admin ${line}`);
}

async function rightsOf(access: Access) {
  const rights = {};
  for (const name of [...USERS, ...ACCOUNTS, "anonymous"]) {
    const key = name === "anonymous" ? { endpoint: access.endpoint } : keyOf(access, name);
    for (const bucket of BUCKETS)
      for (const [method, path] of [
        ["GET", ""],
        ["GET", "/probe"],
        ["GET", "/public/probe"],
        ["PUT", "/written"],
        ["PUT", "/public/written"],
      ])
        rights[`${name}: ${method} ${bucket}${path}`] = await statusOf(key, method, bucket + path);
  }
  return rights;
}

test.if(LONG).each(["2025.01.20", "2023.08.23"])(
  `qdfs answers like MinIO %s after a move that was killed several times (seed ${SEED})`,
  async (release) => {
    await installClients();
    const home = newDir();
    const root = join(home, "drive");
    const ids = {};
    let expected: { rights: object; policy: string; answers: object };
    {
      await using minio = await startMinio(home, { release, ...ROOT_KEY });
      await fill(minio, home);
      const rights = await rightsOf(minio);
      for (const bucket of [...BUCKETS, "empty"]) ids[bucket] = await versionsIn(minio, bucket);
      const policy = (await ok(minio, "GET", "plain", { query: "policy" })).text();
      expected = { rights, policy, answers: await answersOf(minio, ids) };
    }
    expect(new Set(Object.values(expected.rights))).toEqual(new Set([200, 403]));
    const hashes = hashesIn(root);

    let kills = 0;
    for (; kills < 6 && readMoveRecord(join(root, ".qdfs"))?.state !== "done"; kills += 1) {
      await using doomed = await launch(root);
      await Promise.race([doomed.ready, until(async () => doomed.log().includes("MinIO's directory"), "the check ends")]);
      await Bun.sleep(below(1_500) + 600 * kills);
      await doomed.kill();
    }
    expect(kills).toBeGreaterThan(1);

    await using server = await launch(root);
    await server.ready;
    const answers = await answersOf(server, ids);
    for (const [name, answer] of Object.entries(expected.answers)) expect(answers[name], name).toEqual(answer);
    expect(isSamePolicy((await ok(server, "GET", "plain", { query: "policy" })).text(), expected.policy)).toBe(true);
    for (const [request, status] of Object.entries(await rightsOf(server))) {
      const allowed = [expected.rights[request]];
      // In qdfs, a user also has the rights of anonymous requests, which it could use in MinIO by not signing.
      if (expected.rights[request.replace(/^[^:]+/, "anonymous")] === 200) allowed.push(200);
      // Like later releases of MinIO, qdfs locks out the members of a disabled group.
      if (release.startsWith("2023") && request.startsWith("dora:")) allowed.push(403);
      expect(allowed, request).toContain(status);
    }
    expect(hashesIn(root)).toEqual(hashes);
    console.info(
      `compared ${Object.keys(answers).length} answers and ${Object.keys(expected.rights).length} rights after ${kills} kills`,
    );
  },
);
