import { expect, test } from "bun:test";
import { Metadata, type ServiceError } from "@grpc/grpc-js";
import { errorFromStatus, reasonOf, statusOf } from "../../../../src/adapters/transport/grpc/status.ts";
import { QdfsError } from "../../../../src/core/base/errors.ts";

function ended(metadata: Metadata): ServiceError {
  return Object.assign(new Error("ended"), { code: 13, details: "ended by something else", metadata });
}

test("an error passes through a status unchanged", () => {
  const error = new QdfsError("QUORUM_UNAVAILABLE", "write needs 2 of 3, got 1", { need: 2 });
  expect(errorFromStatus(ended(statusOf(error).metadata))).toEqual(error);
});

test("a status without a failure of ours, or with an unreadable one, is gRPC's own", () => {
  for (const bytes of [undefined, Buffer.of(255, 255), Buffer.of(10, 200, 1)]) {
    const metadata = new Metadata();
    if (bytes !== undefined) metadata.set("qdfs-failure-bin", bytes);
    expect(errorFromStatus(ended(metadata))).toBeUndefined();
    expect(reasonOf(ended(metadata))).toBe("ended by something else");
  }
});
