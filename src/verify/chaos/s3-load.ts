/** The checked S3 load of a chaos run, which goes through its gateways beside the usual load. */
import { INLINE_BYTES_MAX } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { runS3Check, type S3CheckResult } from "../s3/check.ts";
import { probeS3 } from "../s3/probe.ts";
import type { S3Service } from "../s3/service.ts";
import { codedContents } from "./contents.ts";
import type { ChaosPlan } from "./plan.ts";

const CONTENDED_KEYS = 2;
const SMALL_BYTES = 64;
/** The share of contents that are large enough to be stored as chunks, or as shards. */
const CHUNKED_SHARE = 0.1;

export interface S3LoadPorts {
  readonly service: S3Service;
  /** Receives every finished request. */
  readonly record: (operation: unknown) => void;
  readonly progress: (text: string) => void;
}

export interface S3Load {
  /** Ends the load, reads all keys once more, and checks them. Call it when the cluster has recovered. */
  finish(): Promise<S3CheckResult>;
}

/** Call this before the first fault. @throws QdfsError if plain requests fail */
export async function startS3Load(
  plan: ChaosPlan,
  { service, record, progress }: S3LoadPorts,
  runtime: Runtime,
  paused?: () => boolean,
): Promise<S3Load> {
  const support = await probeS3(service, runtime);
  const chunked = plan.storage ? codedContents(plan.storage).sizesBytes : [INLINE_BYTES_MAX + 1];
  let isOver = false;
  const running = runS3Check(service, {
    // A single client cannot test conditions for races.
    clients: Math.max(2, plan.clients),
    keys: CONTENDED_KEYS,
    durationMs: Number.POSITIVE_INFINITY,
    stopped: () => isOver,
    paused,
    sizeBytes: () => chunked[Math.floor((runtime.random.unit() / CHUNKED_SHARE) * chunked.length)] ?? SMALL_BYTES,
    runtime,
    support,
    record,
    progress,
  });
  running.catch(() => {}); // `finish` throws it
  return {
    finish: () => {
      isOver = true;
      return running;
    },
  };
}
