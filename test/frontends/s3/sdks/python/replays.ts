import type { Replay } from "../replay.ts";

export const PYTHON_REPLAYS: readonly Replay[] = [
  {
    client: "boto3",
    does: "sends an upload over HTTPS in chunks, with its checksum in a trailer",
    method: "PUT",
    target: "/new",
    headers: {
      "content-encoding": "aws-chunked",
      "x-amz-content-sha256": "STREAMING-UNSIGNED-PAYLOAD-TRAILER",
      "x-amz-decoded-content-length": "5",
      "x-amz-sdk-checksum-algorithm": "CRC32",
      "x-amz-trailer": "x-amz-checksum-crc32",
    },
    body: "5\r\nhello\r\n0\r\nx-amz-checksum-crc32:NhCmhg==\r\n\r\n",
    stored: "hello",
  },
  {
    client: "minio-py",
    does: "asks for the region with a signature for us-east-1",
    method: "GET",
    target: "?location=",
    answer: ">eu-central-1<",
  },
  {
    client: "minio-py",
    does: "lists with an empty delimiter and prefix",
    method: "GET",
    target: "?delimiter=&encoding-type=url&max-keys=1000&prefix=&versions=",
    answer: "<Key>object</Key>",
  },
  {
    client: "obstore",
    does: "creates an object with a condition and with tags that are encoded like a form",
    method: "PUT",
    target: "/new",
    headers: { "if-none-match": "*", "x-amz-tagging": "team=a+b" },
    body: "hello",
    stored: "hello",
  },
  {
    client: "libcloud",
    does: "signs for the empty region, and names an API version",
    method: "GET",
    target: "/object?Version=2006-03-01",
    region: "",
    answer: "0123456789",
  },
];
