/** The flags whose defaults differ between `qdfs up` and `qdfs server`. Each description follows from the command's defaults. */
import { Option } from "clipanion";
import { type ClusterDefaults, S3_PORT_OFFSET } from "./defaults.ts";

function hostCondition({ host }: ClusterDefaults): string {
  return host === undefined ? "with --host, " : "";
}

export const clusterOptions = {
  host: ({ host = "only this machine" }: ClusterDefaults) =>
    Option.String("--host", {
      description: `HOST address on which S3 and the web console listen, and with --secure also the servers; 0.0.0.0: all (default: ${host})`,
    }),
  s3Port: ({ s3Port = `--port + ${S3_PORT_OFFSET}` }: ClusterDefaults) =>
    Option.String("--s3-port", { description: `PORT port for S3 clients; 0: any free port (default: ${s3Port})` }),
  consolePort: (defaults: ClusterDefaults) =>
    Option.String("--console-port", {
      description: `PORT ${hostCondition(defaults)}the port of the web console; 0: any free port (default: the one after that of S3)`,
    }),
  noConsole: (defaults: ClusterDefaults) =>
    Option.Boolean("--no-console", false, { description: `${hostCondition(defaults)}do not serve the web console` }),
  /** `qdfs server` knows the flag only in order to explain its refusal. */
  noS3: ({ host }: ClusterDefaults) =>
    Option.Boolean("--no-s3", false, { description: "do not run a gateway for S3 clients", hidden: host !== undefined }),
  data: ({ data }: ClusterDefaults) =>
    Option.String("--data", {
      description: `DIR data directory of the cluster${data === undefined ? ", if it is not given as an argument" : ` (default: ./${data})`}`,
    }),
  nodes: ({ nodes }: ClusterDefaults) =>
    Option.String("--nodes", { description: `K number of DataNodes (default: as at the last start, initially ${nodes})` }),
  restartNodes: ({ host }: ClusterDefaults) =>
    Option.Boolean("--restart-nodes", {
      description: `restart servers that die; --no-restart-nodes leaves them down (default: ${host === undefined ? "only with --host" : "on"})`,
    }),
};
