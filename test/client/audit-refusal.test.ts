import { expect, mock, test } from "bun:test";
import { auditEntries } from "../../src/client/admin/audit.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { SecurityMode } from "../../src/core/wire/generated/messages.ts";
import { testMap } from "./fakes.ts";

test("after a refusal, the requests that are aborted do not count as missing audit logs", async () => {
  const aborted = Promise.withResolvers();
  const answers = [Promise.reject(new QdfsError("ACCESS_DENIED", "a reader may not do this"))];
  const holder = {
    map: { ...testMap(), security: { mode: SecurityMode.SECURE } },
    server: () => ({ audit: () => answers.pop() ?? aborted.promise }),
  };
  const onMissing = mock();
  await expect(auditEntries(holder, 0, onMissing).next()).rejects.toMatchObject({ code: "ACCESS_DENIED" });
  aborted.reject(new QdfsError("CLUSTER_UNREACHABLE", "The operation was aborted"));
  await Bun.sleep(0);
  expect(onMissing).not.toHaveBeenCalled();
});
