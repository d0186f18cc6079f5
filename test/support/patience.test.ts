import { expect, test } from "bun:test";
import { until } from "./patience.ts";

test("until gives up at its deadline, and says what it waited for", async () => {
  const replies: string[] = [];
  await expect(until(() => replies.length > 0, "a reply", 10)).rejects.toThrow("not within 0.01 s: a reply");
  await expect(until(() => replies.length > 0, undefined, 10)).rejects.toThrow("replies.length > 0");
});
