/** The matrix. Each folder beside this file has the programs of one ecosystem, installs its clients, and lists their replays. */
import { AWS_CLI } from "./cli/clients.ts";
import { CLI_REPLAYS } from "./cli/replays.ts";
import type { Client } from "./client.ts";
import { CPP_CLIENTS } from "./cpp/clients.ts";
import { CPP_REPLAYS } from "./cpp/replays.ts";
import { GO_CLIENTS } from "./go/clients.ts";
import { GO_REPLAYS } from "./go/replays.ts";
import { JAVASCRIPT_CLIENTS } from "./javascript/clients.ts";
import { JAVASCRIPT_REPLAYS } from "./javascript/replays.ts";
import { JVM_CLIENTS } from "./jvm/clients.ts";
import { JVM_REPLAYS } from "./jvm/replays.ts";
import { PYTHON_CLIENTS } from "./python/clients.ts";
import { PYTHON_REPLAYS } from "./python/replays.ts";
import type { Replay } from "./replay.ts";
import { RUBY_SDK } from "./ruby/clients.ts";
import { RUBY_REPLAYS } from "./ruby/replays.ts";

export const CLIENTS: readonly Client[] = [
  ...JVM_CLIENTS,
  ...GO_CLIENTS,
  ...CPP_CLIENTS,
  ...PYTHON_CLIENTS,
  ...JAVASCRIPT_CLIENTS,
  RUBY_SDK,
  AWS_CLI,
];

export const REPLAYS: readonly Replay[] = [
  ...JVM_REPLAYS,
  ...GO_REPLAYS,
  ...CPP_REPLAYS,
  ...PYTHON_REPLAYS,
  ...JAVASCRIPT_REPLAYS,
  ...RUBY_REPLAYS,
  ...CLI_REPLAYS,
];
