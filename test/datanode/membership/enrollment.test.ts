import { expect, test } from "bun:test";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { type ErrorCode, QdfsError } from "../../../src/core/base/errors.ts";
import type { EnrollRequest } from "../../../src/core/wire/generated/messages.ts";
import { enroll } from "../../../src/datanode/membership/enrollment.ts";
import { SuperNodes } from "../../../src/datanode/membership/supernodes.ts";
import { codeFrom } from "../../support/refusal.ts";

/** A DataNode that has keys asks for new ones, and its first calls fail. */
function renewal(code: ErrorCode, failures: number) {
  const real = realRuntime("quiet");
  const runtime = { ...real, timers: { ...real.timers, after: (_: number, run: () => void) => real.timers.after(0, run) } };
  const requests: EnrollRequest[] = [];
  const answer = async (request: EnrollRequest) => {
    if (requests.push(request) <= failures) throw new QdfsError(code, "failed");
    return { server: "dn-1", certificate: "new" };
  };
  const supernodes = new SuperNodes(runtime, { connect: () => ({ enroll: answer, close: () => {} }) }, ["sn:1"], []);
  return { requests, keys: enroll(runtime, supernodes, { diskId: "disk", clusterId: "cluster" }, false) };
}

test("a renewal whose answer is lost is repeated with the same key", async () => {
  const { requests, keys } = renewal("CLUSTER_UNREACHABLE", 1);
  expect((await keys).certificate).toBe("new");
  expect(requests[1]).toEqual(requests[0]);
});

test("a renewal does not wait for ever, and is not repeated after a refusal", async () => {
  expect(await codeFrom(renewal("CLUSTER_WAITING", Number.POSITIVE_INFINITY).keys)).toBe("CLUSTER_WAITING");
  expect(await codeFrom(renewal("DISK_REFUSED", 1).keys)).toBe("DISK_REFUSED");
});
