/** How the limits depend on each other. */
import { expect, test } from "bun:test";
import { WAL_BYTES_MAX, WAL_CHECKPOINT_BYTES } from "../../src/adapters/storage/sqlite/sqlite.ts";
import { SILENT_MS } from "../../src/adapters/transport/session/batched-session.ts";
import { SESSION_PING_MS, SESSION_STALL_MS } from "../../src/adapters/transport/session/watch.ts";
import { MAP_MAX_AGE_MS } from "../../src/client/cluster/map-holder.ts";
import { REACH_SUPERNODE_MS } from "../../src/client/cluster/super-node.ts";
import { FLAP_MEMORY_MS } from "../../src/core/cluster/health/flap-damping.ts";
import { DOWN_PHI, PHI_LATENESS_MS_MIN, SUSPECT_PHI } from "../../src/core/cluster/health/phi-detector.ts";
import {
  BATCH_BYTES_MAX,
  CEILING_STEP,
  CHUNKS_MAX,
  CONTROL_CALL_MS,
  CONTROL_REPLY_BYTES_MAX,
  COUNTER_LEAP_MAX,
  EXTENT_BYTES,
  EXTENTS_MAX,
  FLAP_HOLD_MS_MAX,
  HEAD_BYTES_MAX,
  HEADERS_BYTES_MAX,
  HEARTBEAT_MS,
  KEY_ENVELOPE_BYTES_MAX,
  LARGE_INLINE_BYTES_MAX,
  LEFT_PARTITION_MS,
  LIST_PAGE_MAX,
  MESSAGE_BYTES_MAX,
  METADATA_BYTES_MAX,
  PATH_BYTES_MAX,
  QUORUM_TIMEOUT_MS,
  TYPE_AND_AUTHOR_CHARS_MAX,
} from "../../src/core/limits.ts";
import { HISTORY_BYTES_MAX } from "../../src/core/register/history-room.ts";
import { HEDGE_SHARE } from "../../src/core/routing/hedge-budget.ts";
import { HEDGE_MS_MAX, HEDGE_QUANTILE } from "../../src/core/routing/replica-choice.ts";
import { REPAIR_ANSWER_MS } from "../../src/datanode/maintenance.ts";
import { COMPARE_FAN_OUT, COMPARE_PAGE } from "../../src/datanode/repair/anti-entropy.ts";
import { COMPARE_ANSWER_MS, COMPARE_LOOK_MAX, COMPARE_RANGES_MAX } from "../../src/datanode/repair/range-digests.ts";
import { SETTLE_FOR_LISTING_MS } from "../../src/supernode/catalogue/catalogue-settler.ts";
import { LISTING_ANSWER_MS, LISTING_WAIT_MS } from "../../src/supernode/catalogue/listing-wait.ts";
import { ADAPTIVE_MOVES_PER_HOUR_MAX, ADAPTIVE_MOVES_RESERVED } from "../../src/supernode/rebalancing/quorum-controller.ts";

test.each<[string, boolean]>([
  [
    "a head with two seals fits a message beside a batch",
    BATCH_BYTES_MAX + HEAD_BYTES_MAX + 2 * KEY_ENVELOPE_BYTES_MAX + LARGE_INLINE_BYTES_MAX < MESSAGE_BYTES_MAX,
  ],
  ["an accept fits a message", HEAD_BYTES_MAX + LARGE_INLINE_BYTES_MAX < MESSAGE_BYTES_MAX],
  [
    "an answer with content is not too large to send",
    HEAD_BYTES_MAX + LARGE_INLINE_BYTES_MAX < MESSAGE_BYTES_MAX - BATCH_BYTES_MAX,
  ],
  ["a batch closed at its bound fits a message", BATCH_BYTES_MAX + HEAD_BYTES_MAX + LARGE_INLINE_BYTES_MAX < MESSAGE_BYTES_MAX],
  [
    "the longest list of extents fits, with all metadata and headers",
    CHUNKS_MAX * 8 +
      EXTENTS_MAX * EXTENT_BYTES +
      HISTORY_BYTES_MAX +
      METADATA_BYTES_MAX +
      3 * TYPE_AND_AUTHOR_CHARS_MAX +
      HEADERS_BYTES_MAX <
      HEAD_BYTES_MAX,
  ],
  ["a live peer that got a ping is never silent", SESSION_PING_MS < SILENT_MS && SILENT_MS < SESSION_STALL_MS],
  ["a page of a listing fits an answer", LIST_PAGE_MAX * (PATH_BYTES_MAX + 512) < CONTROL_REPLY_BYTES_MAX],
  [
    "two lost heartbeats do not make a suspect",
    HEARTBEAT_MS + SUSPECT_PHI * Math.LN10 * PHI_LATENESS_MS_MIN > 3 * HEARTBEAT_MS && DOWN_PHI > SUSPECT_PHI,
  ],
  ["a node that flaps again after a hold is held back for longer", FLAP_MEMORY_MS > 2 * FLAP_HOLD_MS_MAX],
  ["while latencies are stable, fewer requests are late than may be hedged", HEDGE_QUANTILE > 1 - HEDGE_SHARE],
  ["a hedge is sent before the original request times out", HEDGE_MS_MAX < QUORUM_TIMEOUT_MS],
  ["some moves are left for changes of the load", ADAPTIVE_MOVES_RESERVED < ADAPTIVE_MOVES_PER_HOUR_MAX],
  ["a comparison is answered before its caller times out", COMPARE_ANSWER_MS < CONTROL_CALL_MS],
  ["the ranges that are compared first fit one answer", COMPARE_PAGE <= COMPARE_LOOK_MAX],
  ["the parts of a range that differs fit one answer", COMPARE_FAN_OUT <= COMPARE_RANGES_MAX],
  ["checkpoints in idle moments come first", WAL_BYTES_MAX >= 2 * WAL_CHECKPOINT_BYTES],
  ["a repair call answers before its caller times out", REPAIR_ANSWER_MS < CONTROL_CALL_MS / 1.5],
  ["a restart never looks like a runaway counter", CEILING_STEP < COUNTER_LEAP_MAX],
  ["a SuperNode that waits is not taken for a frozen one", LISTING_WAIT_MS + LISTING_ANSWER_MS <= REACH_SUPERNODE_MS],
  ["clients have newer maps before a replica drops what only old maps assign to it", LEFT_PARTITION_MS > 2 * MAP_MAX_AGE_MS],
  ["a listing has time to settle what it waits for", SETTLE_FOR_LISTING_MS + LISTING_ANSWER_MS < LISTING_WAIT_MS],
])("%s", (_, holds) => {
  expect(holds).toBe(true);
});
