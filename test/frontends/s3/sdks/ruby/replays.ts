import type { Replay } from "../replay.ts";

export const RUBY_REPLAYS: readonly Replay[] = [
  {
    client: "aws-ruby",
    does: "asks for the first part of an object before a download",
    method: "HEAD",
    target: "/object?partNumber=1",
    status: 206,
    answer: "bytes 0-9/10",
  },
];
