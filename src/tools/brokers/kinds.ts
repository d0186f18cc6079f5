import { AMQP } from "./amqp.ts";
import type { BrokerKind } from "./broker.ts";
import { KAFKA } from "./kafka.ts";
import { MQTT } from "./mqtt.ts";
import { NATS } from "./nats.ts";
import { POSTGRESQL } from "./postgresql.ts";
import { REDIS } from "./redis.ts";

/** The long test test/e2e/events/brokers.test.ts and the benchmark's section `events` run each of these. */
export const BROKER_KINDS: readonly BrokerKind[] = [KAFKA, AMQP, NATS, MQTT, REDIS, POSTGRESQL];
