/** The kinds of targets that buckets can notify. sender.ts has their contract. */

import type { TargetKind } from "./sender.ts";

export const KINDS: readonly TargetKind[] = [];
