import { expect, test } from "bun:test";
import { webhookFindings } from "../../../src/core/doctor/webhooks.ts";
import { observationsOf } from "./fakes.ts";

test.each([
  [301, true],
  [308, true],
  [400, false],
])("the doctor advises another URL for a webhook that answers %d: %p", (status, isRedirect) => {
  const refusals = [{ webhook: "a", bucket: "photos", count: 1, objects: [{ key: "cat.jpg", status }] }];
  const said = JSON.stringify(webhookFindings({ ...observationsOf(), refusals }));
  expect(said.includes("Set the webhook's URL to the target of its redirect")).toBe(isRedirect);
  expect(said.includes("Let the receiver accept them")).toBe(!isRedirect);
});
