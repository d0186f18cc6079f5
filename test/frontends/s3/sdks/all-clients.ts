/** The matrix. Each folder beside this file has the programs of one ecosystem, installs its clients, and lists their replays. */
import { AWS_CLI } from "./cli/clients.ts";
import { CLI_REPLAYS } from "./cli/replays.ts";
import type { Client } from "./client.ts";
import { JAVASCRIPT_CLIENTS } from "./javascript/clients.ts";
import { JAVASCRIPT_REPLAYS } from "./javascript/replays.ts";
import { PYTHON_CLIENTS } from "./python/clients.ts";
import { PYTHON_REPLAYS } from "./python/replays.ts";
import type { Replay } from "./replay.ts";
import { RUBY_SDK } from "./ruby/clients.ts";
import { RUBY_REPLAYS } from "./ruby/replays.ts";

export const CLIENTS: readonly Client[] = [...PYTHON_CLIENTS, ...JAVASCRIPT_CLIENTS, RUBY_SDK, AWS_CLI];

export const REPLAYS: readonly Replay[] = [...PYTHON_REPLAYS, ...JAVASCRIPT_REPLAYS, ...RUBY_REPLAYS, ...CLI_REPLAYS];
