import type { Replay } from "../replay.ts";

export const GO_REPLAYS: readonly Replay[] = [
  {
    client: "aws-go-2",
    does: "puts the checksum mode and the operation's name into a download URL",
    method: "GET",
    target: "/object?X-Amz-Checksum-Mode=ENABLED&x-id=GetObject",
    isPresigned: true,
    answer: "0123456789",
  },
  {
    client: "aws-go-1",
    does: "puts an object with an empty grant and checksum algorithm",
    method: "PUT",
    target: "/new",
    headers: { "x-amz-grant-read": "", "x-amz-sdk-checksum-algorithm": "" },
    body: "content",
    stored: "content",
  },
  {
    client: "aws-go-1",
    does: "starts an upload with an empty grant and checksum algorithm",
    method: "POST",
    target: "/new?uploads=",
    headers: { "x-amz-grant-read": "", "x-amz-checksum-algorithm": "" },
    answer: "<UploadId>",
  },
  {
    client: "minio-go",
    does: "lists with empty parameters, and a slash after the bucket",
    method: "GET",
    target: "/?delimiter=&encoding-type=url&fetch-owner=true&list-type=2&prefix=",
    answer: "<Key>object</Key>",
  },
];
