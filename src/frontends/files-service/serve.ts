/** Connects the front end of the service Files to the cluster of the server in which it runs. */

import { residentReader } from "../../adapters/same-machine/page-cache-read.ts";
import { diskSpills, temporaryDirectories } from "../../adapters/storage/files/spill-file.ts";
import type { OpenFiles } from "../../adapters/transport/grpc/files.ts";
import { connect } from "../../client/connect.ts";
import { hostOf } from "../../core/cluster/map/hosts.ts";
import { withBucketRules } from "../buckets/rule-guard.ts";
import { Clients } from "./clients.ts";
import { FrontEnd } from "./front-end.ts";

export const openFiles: OpenFiles = async ({ runtime, http, credentials }) => {
  const options = {
    runtime,
    addresses: [http],
    cacheDir: null,
    openSpill: diskSpills(temporaryDirectories(), runtime.log),
    isLocal: (node: string) => hostOf(node) === hostOf(http),
    readResident: residentReader(),
  };
  const clients = new Clients(
    (kind) => connect(kind === "server" ? { ...options, credentials } : options),
    runtime.timers,
    (client) => withBucketRules(client, runtime),
  );
  return new FrontEnd(clients, runtime.timers);
};
