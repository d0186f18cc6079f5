import { runSteps } from "./aws-steps.mjs";
import { ENDPOINT, load } from "./steps.mjs";

const S3 = load("aws-sdk/clients/s3");

// Without the second setting, this SDK puts the bucket's name even in front of an IP address.
const client = new S3({ endpoint: ENDPOINT, s3ForcePathStyle: true });
await runSteps({
  send: (operation, input) => client[operation](input).promise(),
  bytesOf: (body) => body,
  uploadInParts: (input) => client.upload(input).promise(),
  presign: (operation, input) => client.getSignedUrlPromise(operation, input),
  toDeletion: ({ Key, VersionId }) => ({ Key, VersionId }),
});
