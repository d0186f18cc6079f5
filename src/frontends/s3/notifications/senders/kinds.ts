/** The kinds of targets that buckets can notify. sender.ts has their contract. */

import { AMQP } from "./amqp.ts";
import { KAFKA } from "./kafka.ts";
import { MQTT } from "./mqtt.ts";
import { NATS } from "./nats.ts";
import { POSTGRESQL } from "./postgresql.ts";
import { REDIS } from "./redis.ts";
import type { TargetKind } from "./sender.ts";
import { WEBHOOK } from "./webhook.ts";

export const KINDS: readonly TargetKind[] = [WEBHOOK, KAFKA, AMQP, NATS, MQTT, REDIS, POSTGRESQL];
