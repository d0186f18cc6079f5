import type { Replay } from "../replay.ts";

export const CPP_REPLAYS: readonly Replay[] = [
  {
    client: "aws-cpp",
    does: "sends a content type and the API's version with a read",
    method: "GET",
    target: "/object",
    headers: { "content-type": "application/xml", "x-amz-api-version": "2006-03-01", "x-amz-checksum-mode": "enabled" },
    answer: "0123456789",
  },
  {
    client: "aws-cpp",
    does: "starts an upload with a CRC64 of the whole object",
    method: "POST",
    target: "/new?uploads",
    headers: { "x-amz-checksum-algorithm": "CRC64NVME", "x-amz-checksum-type": "FULL_OBJECT" },
    answer: "x-amz-checksum-algorithm: CRC64NVME",
  },
];
