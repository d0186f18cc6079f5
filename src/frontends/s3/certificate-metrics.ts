/** The metrics of a gateway's HTTPS certificate. */
import { metric } from "../../core/base/metrics/exposition.ts";

/** When a certificate is valid, Unix epoch. */
export interface Validity {
  readonly validFromMs: number;
  readonly validUntilMs: number;
}

export function certificateMetrics({ validFromMs, validUntilMs }: Validity): string {
  return (
    metric("qdfs_s3_certificate_start_timestamp_seconds", "When the HTTPS certificate in use became valid.", [
      ["", validFromMs / 1_000],
    ]) +
    metric("qdfs_s3_certificate_expiry_timestamp_seconds", "When the HTTPS certificate in use expires.", [
      ["", validUntilMs / 1_000],
    ])
  );
}
