import { buffer } from "node:stream/consumers";
import { runSteps } from "./aws-steps.mjs";
import { ENDPOINT, load } from "./steps.mjs";

const { GetObjectCommand, PutObjectCommand, S3 } = load("@aws-sdk/client-s3");
const { Upload } = load("@aws-sdk/lib-storage");
const { getSignedUrl } = load("@aws-sdk/s3-request-presigner");

const client = new S3({ endpoint: ENDPOINT });
const commands = { getObject: GetObjectCommand, putObject: PutObjectCommand };
await runSteps({
  send: (operation, input) => client[operation](input),
  bytesOf: buffer,
  uploadInParts: (params) => new Upload({ client, params }).done(),
  presign: (operation, input) => getSignedUrl(client, new commands[operation](input)),
  // Programs pass the entries of a listing on as they are, so the SDK also sends their sizes and ETags.
  toDeletion: (entry) => entry,
});
