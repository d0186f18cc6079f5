/** Disabled guards that keep the events of buckets from being lost or reordered on their way to a target. */
import { disabledGuards, type UnitTestBug } from "./planted-bug.ts";

const guardsIn: typeof disabledGuards = (file, test, guards) =>
  disabledGuards(`src/frontends/s3/notifications/${file}.ts`, `test/frontends/s3/${test}.test.ts`, guards);

export const NOTIFICATION_BUGS: readonly UnitTestBug[] = [
  ...guardsIn("in-order", "in-order", [
    ["the position passes an event that was not sent", "event.isDone = isDone;", "event.isDone = true;"],
    ["the events of one object overtake each other", "(this.#last.get(path) ?? Promise.resolve())", "Promise.resolve()"],
  ]),
  ...guardsIn("bucket-notifier", "queue-notifications", [
    [
      "an event that waits at a stop counts as sent",
      "if (signal.aborted) return false;",
      "if (signal.aborted) return true;",
      "is down",
    ],
  ]),
  ...guardsIn("notifier", "queue-notifications", [
    ["a connection outlasts the lease", "this.target.disconnect();", "", "gives up the lease"],
  ]),
  ...guardsIn("connection", "target", [
    ["a waiting event is sent after the lease is lost", "ended?.throwIfAborted();", "", "has ended"],
  ]),
  ...guardsIn("target", "webhook-requests", [
    ["a request to a webhook outlasts the lease", 'if (outcome === "failed") late.abort();', "", "a disconnect"],
  ]),
  ...guardsIn("senders/batches", "target", [
    [
      "a failed batch counts as acknowledged",
      "{ reject } of [...batch, ...waiting.splice(0)]) reject(error);",
      "{ resolve } of batch) resolve(undefined);",
      "a batch",
    ],
  ]),
  ...guardsIn("senders/redis", "senders/redis", [
    [
      "an error of Redis counts as an acknowledgement",
      ".then(() => undefined)",
      ".then(() => undefined, () => undefined)",
      "are failures",
    ],
  ]),
  ...guardsIn("senders/nats", "senders/nats", [
    [
      "an event does not wait for JetStream",
      "await client.publish(subject, body);",
      "connection.publish(subject, body);",
      "a missing stream",
    ],
  ]),
  ...guardsIn("senders/mqtt", "senders/mqtt", [
    ["an event does not wait for the MQTT broker", "body, { qos })", "body, { qos: 0 })", "a forbidden topic"],
  ]),
  ...guardsIn("senders/postgresql", "senders/postgresql", [
    ["a commit does not wait for the disk", "set_config('synchronous_commit', 'on', true)", "'off'", "waits for the disk"],
  ]),
];
