/** Reads the variables and the configuration file for `qdfs import DIR` and its dry run in the same way as `qdfs server` does. */
import { Cli } from "clipanion";
import { assert, QdfsError } from "../../core/base/errors.ts";
import type { Environment } from "../../host/local/small-file.ts";
import type { ServerSetup } from "../../host/minio/server-setup.ts";
import { asArguments, configure, variablesOfServers } from "../config/configure.ts";
import { checkVariables } from "../config/unknown-variables.ts";
import { withHome } from "../parsing/slips.ts";
import type { CommandContext, Verb } from "../parsing/verb.ts";
import { GatewayCommand } from "../serve/gateway-command.ts";
import { checkGatewayFlags, checkMinioVariables, servicesOf, setupOf } from "../serve/minio-check.ts";
import { readMinioEnvFile } from "../serve/minio-env-file.ts";
import { attempt, type OnProblem } from "../serve/minio-problems.ts";
import { withoutImageDefaults } from "../serve/s3-access.ts";

export interface ImportVariables {
  readonly setup: ServerSetup & { readonly rootUser: string | undefined };
  /** Why `qdfs server` would not start with these variables. */
  readonly problems: readonly QdfsError[];
  /** What it would say about them at its start. */
  readonly notices: readonly string[];
}

export async function readImportVariables(verbs: readonly Verb[], given: Environment): Promise<ImportVariables> {
  const ofSources: QdfsError[] = [];
  const onProblem: OnProblem = (problem) => void ofSources.push(problem);
  const env = withoutImageDefaults({ ...given, ...attempt(onProblem, () => readMinioEnvFile(given)) });
  const flags = await serverFlagsOf(verbs, env, onProblem);
  // An import needs only the root user's name. MinIO does not run without the password, so it was left out on purpose.
  const hasPassword = env.MINIO_ROOT_PASSWORD || env.MINIO_ROOT_PASSWORD_FILE;
  const { problems: ofMinio, minio, key } = checkMinioVariables(flags, hasPassword ? env : { ...env, MINIO_ROOT_USER: "" });
  const { own, problems } = checkGatewayFlags(flags, env, [...ofSources, ...ofMinio]);
  const { kms, notices } = minio;
  const services = { ...servicesOf(minio, own), kmsKey: kms?.key, canEncrypt: kms !== undefined };
  const rootUser = env.MINIO_ROOT_USER || key?.accessKey;
  return { setup: { ...setupOf(flags, env), ...services, rootUser }, problems, notices };
}

/** The flags that `qdfs server` would take from its `QDFS_` variables and its configuration file. */
async function serverFlagsOf(verbs: readonly Verb[], env: Environment, onProblem: OnProblem): Promise<GatewayCommand> {
  const report = (error: unknown): undefined => {
    if (!(error instanceof QdfsError)) throw error;
    onProblem(error);
  };
  await checkVariables(env, variablesOfServers(verbs, "server")).catch(report);
  const configured = (await configure(verbs, "server", [], env).catch(report)) ?? [];
  const server = await verbs.find(({ name }) => name === "server")?.load();
  assert(server !== undefined && !("subcommands" in server), "a server is a command without subcommands");
  const cli = Cli.from<CommandContext>(server);
  const command = cli.process(["server", ...withHome(configured.flatMap(asArguments), cli.definitions())], {
    verbs,
    fullOverview: () => "",
  });
  assert(command instanceof GatewayCommand, "`qdfs server` runs a gateway");
  return command;
}
