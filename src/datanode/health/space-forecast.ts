/** Samples the free space of this DataNode's disk, and raises an alarm if the disk is going to be full. */
import { ignoreFailure } from "../../core/base/errors.ts";
import { formatMany, formatSize } from "../../core/base/units.ts";
import {
  type DaySample,
  decodeSamples,
  encodeSamples,
  forecastOf,
  withMeasurement,
} from "../../core/cluster/capacity/forecast.ts";
import type { DiskState } from "../../core/datanode-ports.ts";
import type { Runtime } from "../../core/ports.ts";
import type { Alarms } from "./alarms.ts";

const STORE_EVERY_MS = 3_600_000;

export interface SpaceForecastParts {
  readonly runtime: Pick<Runtime, "clock">;
  readonly store: { readonly diskState: Pick<DiskState, "spaceSamples"> };
  readonly replica: { write(writes: { readonly spaceSamples: string }): Promise<unknown> };
  readonly alarms: Alarms;
  readonly onFatal: (error: unknown) => void;
}

export class SpaceForecast {
  readonly #parts: SpaceForecastParts;
  #samples: readonly DaySample[];
  #storedMs: number;

  constructor(parts: SpaceForecastParts) {
    this.#parts = parts;
    this.#samples = decodeSamples(parts.store.diskState.spaceSamples);
    this.#storedMs = parts.runtime.clock.monotonicMs();
  }

  /** Called with each periodic check of the disk. The samples are stored at most once an hour, while it is awake. */
  measured(freeBytes: number, isAwake = true): void {
    const { runtime, store, replica, alarms, onFatal } = this.#parts;
    this.#samples = withMeasurement(this.#samples, runtime.clock.wallMs(), freeBytes);
    alarms.set("full-soon", alarms.diskFull ? "" : this.#warning());
    const nowMs = runtime.clock.monotonicMs();
    if (!isAwake || nowMs - this.#storedMs < STORE_EVERY_MS) return;
    this.#storedMs = nowMs;
    const spaceSamples = encodeSamples(this.#samples);
    if (spaceSamples !== store.diskState.spaceSamples) replica.write({ spaceSamples }).catch(ignoreFailure).catch(onFatal);
  }

  #warning(): string {
    const forecast = forecastOf(this.#samples);
    if (forecast === undefined) return "";
    const rate = formatSize(Math.round(forecast.bytesPerDay));
    return `the disk will be full in about ${formatMany(forecast.days, "day")} if it keeps filling by ${rate} a day`;
  }
}
