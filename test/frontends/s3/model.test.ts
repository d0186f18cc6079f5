/** Walks Amazon's model of S3: every operation is served or refused, and every input is honoured, refused, or harmless. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { OPERATIONS } from "../../../src/frontends/s3/gateway/operations.ts";
import { HARMLESS_HEADERS } from "../../../src/frontends/s3-protocol/unsupported-input.ts";
import { xml } from "../../../src/frontends/s3-protocol/xml.ts";
import { LONG } from "../../support/long.ts";
import { itemOf, MODEL, membersOf } from "./amazon-model.ts";
import { webhookAt } from "./receiver.ts";
import { ServedS3 } from "./served.ts";

/** Inputs, besides HARMLESS_HEADERS, for which a senseless value changes nothing and is not refused, and why that is right. */
const WITHOUT_EFFECT = {
  "HTTP asks a server to pass over a date or a range that it cannot read": /^(Get|Head)Object (if-(un)?modified-since|range)$/,
  "no object has that ETag, so the condition holds": /if-none-match$/,
  "a cluster has one location, whatever clients call it": /^CreateBucket LocationConstraint$/,
  "the id says who is meant": /^Put(Bucket|Object)Acl .*DisplayName$/,
  "fetch sets it, and payload.test.ts sends wrong ones": / content-length$/,
};

const SENSELESS = "senseless";
const TAGGING = { TagSet: { Tag: { Key: "a", Value: "b" } } };
const OWNER = { ID: "qdfs" };
const ACL = { Owner: OWNER, AccessControlList: { Grant: { Grantee: OWNER, Permission: "FULL_CONTROL" } } };
const ETAG = "9dd4e461268c8034f5c8564e155c67a6";
/** What a valid request has, besides its route. */
const VALID = {
  CopyObject: { headers: { "x-amz-copy-source": "locked/source" } },
  UploadPart: { query: { partNumber: "1" }, body: "x" },
  UploadPartCopy: { query: { partNumber: "1" }, headers: { "x-amz-copy-source": "locked/source" } },
  CompleteMultipartUpload: { document: { Part: { PartNumber: 1, ETag: ETAG } } },
  GetObjectAttributes: { headers: { "x-amz-object-attributes": "ObjectParts" } },
  DeleteObjects: { document: { Object: { Key: "object" } } },
  PutBucketAcl: { document: ACL },
  PutObjectAcl: { document: ACL },
  PutBucketOwnershipControls: { document: { Rule: { ObjectOwnership: "ObjectWriter" } } },
  PutPublicAccessBlock: { document: { BlockPublicAcls: true } },
  PutBucketPolicy: {
    body: JSON.stringify({ Statement: { Effect: "Allow", Principal: "*", Action: "s3:GetObject", Resource: "*" } }),
  },
  PutObject: { body: "x" },
  PutBucketWebsite: { document: { IndexDocument: { Suffix: "index.html" } } },
  PutBucketTagging: { document: TAGGING },
  PutObjectTagging: { document: TAGGING },
  PutBucketEncryption: { document: { Rule: { ApplyServerSideEncryptionByDefault: { SSEAlgorithm: "AES256" } } } },
  PutBucketVersioning: { document: { Status: "Enabled" } },
  PutBucketCors: { document: { CORSRule: { AllowedOrigin: "*", AllowedMethod: "GET" } } },
  PutBucketLifecycleConfiguration: { document: { Rule: { Status: "Enabled", Expiration: { Days: 1 } } } },
  PutBucketNotificationConfiguration: {
    document: { QueueConfiguration: { Queue: "arn:minio:sqs::hook:webhook", Event: "s3:ObjectRemoved:*" } },
  },
  PutObjectLockConfiguration: { document: { ObjectLockEnabled: "Enabled" } },
  PutObjectRetention: { document: { Mode: "GOVERNANCE", RetainUntilDate: "2999-01-01T00:00:00Z" } },
  PutObjectLegalHold: { document: { Status: "ON" } },
};

let s3: ServedS3;
let count = 0;

beforeAll(async () => {
  s3 = await ServedS3.start({ targets: [webhookAt("hook", "http://127.0.0.1:1/")] }, undefined, { isEncrypted: true });
  await s3.send("PUT", "/locked", "", { "x-amz-bucket-object-lock-enabled": "true" });
  await s3.send("PUT", "/locked/source", "x");
});
afterAll(() => s3[Symbol.asyncDispose]());

function withElement(document, [name, ...below]) {
  return { ...document, [name]: below.length === 0 ? SENSELESS : withElement(document?.[name], below) };
}

async function uploadOfOnePart(path) {
  const uploadId = (await s3.send("POST", `${path}?uploads`)).xml.textOf("UploadId");
  await s3.send("PUT", `${path}?uploadId=${uploadId}&partNumber=1`, "x");
  return uploadId;
}

const complete = (path, uploadId) =>
  s3.send("POST", `${path}?uploadId=${uploadId}`, xml("CompleteMultipartUpload", VALID.CompleteMultipartUpload.document));

/** Makes the bucket, object or upload that the operation needs. Requests that only read share theirs. */
async function prepare({ name, method, hasBucket, hasKey, inputs }) {
  count += 1;
  if (!hasBucket) return { path: "/" };
  if (!hasKey && method === "GET") return { path: "/locked" };
  const path = hasKey ? `/locked/object-${count}` : `/bucket-${count}`;
  if (name === "CreateBucket") return { path };
  if (inputs.some((input) => input.name === "uploadId")) return { path, uploadId: await uploadOfOnePart(path) };
  if (name === "GetObjectAttributes") await complete(path, await uploadOfOnePart(path));
  else if (hasKey) await s3.send("PUT", path, "x");
  else await s3.send("PUT", path, "", { "x-amz-bucket-object-lock-enabled": String(name === "PutObjectLockConfiguration") });
  // The conditions of a deletion are checked only if there is an object to delete.
  if (name === "DeleteObjects") await s3.send("PUT", `${path}/${VALID.DeleteObjects.document.Object.Key}`, "x");
  return { path };
}

/** Sends a valid request, with a senseless value for one input. `effect` has the answer and what can be read afterwards. */
async function attempt(operation, input?) {
  const { name, method } = operation;
  const { path, uploadId } = await prepare(operation);
  const valid = VALID[name] ?? {};
  const more = (place) => (input?.place === place ? { [input.name]: SENSELESS } : {});
  const query = new URLSearchParams({
    ...Object.fromEntries(operation.query),
    ...valid.query,
    ...(uploadId && { uploadId }),
    ...more("query"),
  });
  const document = input?.place === "xml" ? withElement(valid.document, input.name.split("/")) : valid.document;
  const body = document ? xml("Document", document) : (valid.body ?? "");
  const copy = name === "CopyObject" && { "x-amz-metadata-directive": "REPLACE", "x-amz-tagging-directive": "REPLACE" };
  const answer = await s3.send(method, `${path}?${query}`, body, { ...valid.headers, ...copy, ...more("header") });
  const later = [];
  if (name === "CreateMultipartUpload" && answer.status === 200) {
    const id = answer.xml.textOf("UploadId");
    await s3.send("PUT", `${path}?uploadId=${id}&partNumber=1`, "x");
    later.push(await complete(path, id));
  }
  if (method !== "GET" && answer.status < 300)
    later.push(await s3.send("GET", `${path}?${new URLSearchParams(operation.query)}`));
  if (method !== "GET" && answer.status < 300) later.push(await s3.send("GET", `${path}?tagging`), await s3.send("GET", path));
  const effect = [answer, ...later].map(({ text, headers }) => `${text} ${JSON.stringify(headers)}`).join();
  return { answer, effect, isCompleted: name !== "CreateMultipartUpload" || later[0]?.status === 200 };
}

/** The elements that the model requires and the answer lacks. */
function lacking(node, structure, headers?) {
  return membersOf(structure).flatMap(({ name, xmlName = name, isRequired, schema, xmlFlattened, ...traits }) => {
    if (traits.httpHeader) return isRequired && !headers.has(traits.httpHeader) ? [name] : [];
    if (traits.httpPayload) return lacking(node, schema);
    if (traits.xmlAttribute) return [];
    const found = node?.all(xmlName) ?? [];
    const item = itemOf(schema);
    const nodes = item === undefined || xmlFlattened ? found : found.flatMap(({ children }) => children);
    return isRequired && found.length === 0 ? [name] : nodes.flatMap((one) => lacking(one, item?.schema ?? schema));
  });
}

const served = MODEL.filter(({ name }) => name in OPERATIONS);

test("the table has only operations of the model, and one extension of MinIO", () => {
  expect(MODEL.length).toBeGreaterThan(100);
  expect([...served.map(({ name }) => name), "ListenBucketNotification", "GetBucketChanges"].sort()).toEqual(
    Object.keys(OPERATIONS).sort(),
  );
});

test("every other operation is refused, and changes nothing", async () => {
  await s3.send("PUT", "/empty");
  const before = await s3.client.versions("/locked/source");
  for (const { name, method, hasBucket, hasKey, query, inputs } of MODEL.filter((one) => !served.includes(one))) {
    const path = hasKey ? "/locked/source" : hasBucket ? "/empty" : method === "GET" ? "/" : `/${name}`;
    // Without a parameter of its own, ListDirectoryBuckets is ListBuckets at another host.
    const needed = inputs.filter((input) => input.isRequired || input.name === "max-directory-buckets");
    const of = (place) => needed.filter((input) => input.place === place).map((input) => [input.name, "1"]);
    const target = `${path}?${new URLSearchParams([...query, ...of("query")])}`;
    const { status } = await s3.send(method, target, "", Object.fromEntries(of("header")));
    expect([name, status]).toEqual([name, name === "WriteGetObjectResponse" ? 405 : 501]);
  }
  expect(await s3.client.versions("/locked/source")).toEqual(before);
  expect((await s3.send("HEAD", "/empty")).status).toBe(200);
});

/** An operation that changes a bucket needs a new bucket for each of its inputs, which takes long. */
const tried = served.filter(({ hasKey, method }) => LONG || hasKey || method === "GET");

test.each(tried.map((operation) => [operation.name, operation]))("%s honours or refuses every input", async (_, operation) => {
  const { answer: valid } = await attempt(operation);
  // A setting that was never made is not found.
  expect(valid.status < 300 || (operation.name.startsWith("Get") && valid.status === 404), valid.text).toBe(true);
  if (valid.status < 300) expect(lacking(valid.xml, operation.output, valid.headers)).toEqual([]);

  const harmless = Object.values(HARMLESS_HEADERS).flat();
  const isHarmless = ({ name }) => harmless.includes(name) && !OPERATIONS[operation.name].headers?.includes(name);
  const isWithoutEffect = ({ name }) =>
    Object.values(WITHOUT_EFFECT).some((pattern) => pattern.test(`${operation.name} ${name}`));
  const inputs = operation.inputs.filter((input) => !isHarmless(input) && !isWithoutEffect(input));
  const ignored = await Promise.all(
    inputs.map(async (input) => {
      const { answer, effect, isCompleted } = await attempt(operation, input);
      const isRefused = answer.status >= 400 && answer.status !== valid.status;
      expect(answer.status, answer.text).not.toBe(500);
      const isNarrowed = operation.name === "ListBuckets" && !answer.text.includes("<Bucket>");
      return isRefused || !isCompleted || isNarrowed || effect.includes(SENSELESS) || answer.xml?.first("Error")
        ? []
        : [input.name];
    }),
  );
  expect(ignored.flat()).toEqual([]);
});
