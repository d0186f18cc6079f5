/**
 * Sends an entry for each request of this process to the audit webhooks. Each gateway process of a port delivers its own
 * entries, and the first one gathers their drops and problems for `qdfs doctor`. Only gateways with such a webhook load this.
 */

import { labelValue, metric, type Sample } from "../../../../core/base/metrics/exposition.ts";
import type { Cancel, Runtime } from "../../../../core/ports.ts";
import type { AuditWebhookReport } from "../../../../core/wire/generated/messages.ts";
import type { RequestLog } from "../request-log.ts";
import { Delivery } from "./delivery.ts";
import { auditLine } from "./entry.ts";
import { lineSpool } from "./line-spool.ts";
import type { AuditWebhookOptions } from "./options.ts";
import { postTo } from "./post.ts";

/** What a process has to say about its webhooks. `dropped` counts only since its previous news. */
export interface AuditWebhookNews {
  readonly kind: "auditWebhooks";
  readonly gateway: number;
  readonly states: readonly { readonly name: string; readonly dropped: number; readonly problem: string | undefined }[];
}

export interface AuditWebhookParts {
  readonly webhooks: readonly AuditWebhookOptions[];
  readonly requestLog: RequestLog;
  readonly runtime: Runtime;
  readonly clusterId: () => string;
  /** The number of this process among the gateways of the port. */
  readonly gateway: number;
  /** Passes news to the first gateway, which may be this one. */
  readonly tell: (news: AuditWebhookNews) => void;
}

/** Changes are passed on at most this often. */
const NEWS_MS = 2_000;

export class AuditWebhooks {
  readonly #parts: AuditWebhookParts;
  readonly #deliveries: readonly { readonly name: string; readonly delivery: Delivery; told: number }[];
  readonly #stopListening: Cancel;
  /** What the first gateway knows about each webhook. The problems are by the number of the gateway. */
  readonly #heard = new Map<string, { dropped: number; droppedAtMs: number; readonly problems: Map<number, string> }>();
  /** Undefined at first, so that a restarted process withdraws the problems of its predecessor. */
  #toldProblems: string | undefined;
  #cancelNews: Cancel | undefined;
  #isStopping = false;

  constructor(parts: AuditWebhookParts) {
    const { webhooks, requestLog, runtime, gateway } = parts;
    this.#parts = parts;
    const common = { runtime, readsSpool: gateway === 1, onChange: () => this.#changed() };
    this.#deliveries = webhooks.map((options) => {
      const { name, queueDirectory } = options;
      const spool =
        queueDirectory === undefined ? undefined : lineSpool(queueDirectory, name, () => runtime.clock.wallMs(), runtime.random);
      return { name, delivery: new Delivery({ ...common, options, spool, post: postTo(options, runtime) }), told: 0 };
    });
    this.#stopListening = requestLog.listen((details) => {
      const line = auditLine(details, parts.clusterId());
      for (const { delivery } of this.#deliveries) delivery.add(line, details.user === undefined);
    });
    if (gateway > 1) this.#changed();
  }

  /** `withinMs` shortens the time for sending. Never rejects. */
  async stop(withinMs?: number): Promise<void> {
    this.#isStopping = true;
    this.#cancelNews?.();
    await Promise.all(this.#deliveries.map(({ delivery }) => delivery.stop(withinMs)));
    this.#stopListening();
  }

  hear({ gateway, states }: AuditWebhookNews): void {
    for (const { name, dropped, problem } of states) {
      const heard = this.#heard.get(name) ?? { dropped: 0, droppedAtMs: 0, problems: new Map<number, string>() };
      this.#heard.set(name, heard);
      heard.dropped += dropped;
      if (dropped > 0) heard.droppedAtMs = this.#parts.runtime.clock.monotonicMs();
      if (problem === undefined) heard.problems.delete(gateway);
      else heard.problems.set(gateway, problem);
    }
  }

  /** For `qdfs doctor`, about all gateways of the port. */
  reports(): readonly AuditWebhookReport[] {
    const nowMs = this.#parts.runtime.clock.monotonicMs();
    return [...this.#heard].map(([name, { dropped, droppedAtMs, problems }]) => ({
      name,
      problem: problems.values().next().value ?? "",
      dropped,
      droppedAgoMs: dropped === 0 ? 0 : Math.round(nowMs - droppedAtMs),
    }));
  }

  /** The metrics of this process. */
  metrics(): string {
    const samples = (field: "sent" | "dropped" | "waiting"): readonly Sample[] =>
      this.#deliveries.map(({ name, delivery }) => [`{webhook=${labelValue(name)}}`, delivery[field]]);
    return [
      metric("qdfs_audit_webhook_sent_total", "Entries that an audit webhook has accepted.", samples("sent")),
      metric("qdfs_audit_webhook_dropped_total", "Entries that an audit webhook will never get.", samples("dropped")),
      metric("qdfs_audit_webhook_waiting_entries", "Entries that wait in memory for an audit webhook.", samples("waiting")),
    ].join("");
  }

  #changed(): void {
    if (this.#isStopping) return;
    this.#cancelNews ??= this.#parts.runtime.timers.after(NEWS_MS, () => {
      this.#cancelNews = undefined;
      const states = this.#deliveries.map((one) => {
        const { problem, dropped } = one.delivery;
        const state = { name: one.name, dropped: dropped - one.told, problem };
        one.told = dropped;
        return state;
      });
      const problems = JSON.stringify(states.map(({ problem }) => problem));
      if (problems === this.#toldProblems && states.every(({ dropped }) => dropped === 0)) return;
      this.#toldProblems = problems;
      this.#parts.tell({ kind: "auditWebhooks", gateway: this.#parts.gateway, states });
    });
  }
}
