/** The kinds of targets that buckets can notify. sender.ts has their contract. */

import type { TargetKind } from "./sender.ts";
import { WEBHOOK } from "./webhook.ts";

export const KINDS: readonly TargetKind[] = [WEBHOOK];
