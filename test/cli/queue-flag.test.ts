import { expect, test } from "bun:test";
import { distinctTargets, targetsOf } from "../../src/cli/flags/target-flags.ts";

const queuesOf = (text: string, env = {}) => targetsOf({ queue: [text] }, env);

test("--queue takes its settings from the URL and its query, and its secret from a variable", () => {
  const [target] = queuesOf("my-jobs=mqtt://me@broker:1883/store/events?qos=2", { QDFS_QUEUE_SECRET_MY_JOBS: "hidden\n" });
  expect(target).toMatchObject({ name: "my-jobs", kind: "mqtt", secrets: ["hidden"] });
  expect(target.settings).toMatchObject({ topic: "store/events", qos: 2, username: "me", password: "hidden" });
});

test.each([
  ["a=mqtt://me:hidden@broker/events", "QDFS_QUEUE_SECRET_A"],
  ["a=mqtt://me@broker/events?password=hidden", "QDFS_QUEUE_SECRET_A"],
  ["a=mqtt://broker?qos=3&colour=hidden", "topic must be set; qos must be one of 1, 0, 2; colour is not a setting of mqtt"],
  ["a=mqtt://broker/events/#hidden", "Write it as %23"],
  ["a=kafka://broker/events?client_tls_cert=package.json&client_tls_key=package.json", "tls must be on"],
  ["a=amqp://broker?exchange=a&cacertfile=package.json", "cacertfile needs the scheme amqps"],
  ["a=http://me:hidden@broker/events", "--queue takes NAME=URL"],
  ["mqtt://broker/events?password=hidden", "--queue takes NAME=URL"],
])("--queue %s is refused, and no value is shown", (text, why) => {
  expect(() => queuesOf(text)).toThrow(why);
  expect(() => queuesOf(text)).not.toThrow("hidden");
});

test("one name may serve several kinds, and a later target replaces only one of its own kind", () => {
  const [webhook, first, second] = ["webhook", "mqtt", "mqtt"].map((kind, settings) => ({ name: "a", kind, settings }));
  expect(distinctTargets([webhook, first, second])).toEqual([webhook, second]);
});
