import type { Scenario } from "../trial.ts";
import { GARBAGE } from "./garbage.ts";
import { OPERATION } from "./operation.ts";
import { REPLICATION } from "./replication.ts";

export const SCENARIOS: readonly Scenario[] = [...OPERATION, ...GARBAGE, ...REPLICATION];
