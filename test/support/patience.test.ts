import { expect, test } from "bun:test";
import { QdfsError } from "../../src/core/base/errors.ts";
import { until, whenReachable } from "./patience.ts";

test("until gives up at its deadline, and says what it waited for", async () => {
  const replies: string[] = [];
  await expect(until(() => replies.length > 0, "a reply", 10)).rejects.toThrow("not within 0.01 s: a reply");
  await expect(until(() => replies.length > 0, undefined, 10)).rejects.toThrow("replies.length > 0");
});

test("whenReachable waits for a silent cluster, and hides no other failure", async () => {
  const failures = [new QdfsError("CLUSTER_UNREACHABLE", "no answer"), new QdfsError("ACCESS_DENIED", "revoked")];
  await expect(whenReachable(() => Promise.reject(failures.shift()))).rejects.toThrow("revoked");
});
