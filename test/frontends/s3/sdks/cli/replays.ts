import type { Replay } from "../replay.ts";

export const CLI_REPLAYS: readonly Replay[] = [
  {
    client: "aws-cli",
    does: "sends a CRC64NVME checksum with an upload",
    method: "PUT",
    target: "/new",
    headers: { "x-amz-sdk-checksum-algorithm": "CRC64NVME", "x-amz-checksum-crc64nvme": "rosUhgp5mIg=" },
    body: "123456789",
    stored: "123456789",
  },
];
