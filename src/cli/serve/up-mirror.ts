/** The mirror that runs inside `qdfs up` and `qdfs server`. */
import { QdfsError } from "../../core/base/errors.ts";
import { oneLine } from "../../core/base/text.ts";
import type { Output } from "../output/output.ts";

export interface MirrorFlags {
  readonly mirror: string | undefined;
  readonly mirrorEvery: string | undefined;
  readonly mirrorKeep: string | undefined;
  readonly yes?: boolean | undefined;
  readonly mirrorMaxDelete: string | undefined;
}

export interface UpMirror {
  /** `address` is the cluster's address, or its administrator's token. */
  start(address: string): Promise<void>;
  /** Stores the progress, and releases the leases. */
  stop(): Promise<void>;
}

/** Checks the flags and the keys before any server starts. Undefined: there is no mirror. @throws QdfsError BAD_USAGE */
export async function prepareMirror(flags: MirrorFlags, output: Output): Promise<UpMirror | undefined> {
  const { mirror, mirrorEvery, mirrorMaxDelete, mirrorKeep } = flags;
  if (mirror === undefined) {
    if ((mirrorEvery ?? mirrorMaxDelete ?? mirrorKeep) === undefined) return undefined;
    throw new QdfsError("BAD_USAGE", "--mirror-keep, --mirror-every and --mirror-max-delete need --mirror");
  }
  const [{ openService, parseFollowFlags }, { runMirrors }, { connect }, { realRuntime }] = await Promise.all([
    import("./mirror-source.ts"),
    import("../../frontends/s3/mirror/run.ts"),
    import("../../client/connect.ts"),
    import("../../adapters/runtime/runtime.ts"),
  ]);
  const runtime = realRuntime("quiet");
  const options = parseFollowFlags(mirrorEvery, mirrorMaxDelete, mirrorKeep, "--mirror-");
  const service = await openService(mirror, {}, runtime, output);
  const say = (bucket: string | undefined, text: string): void =>
    output.notice(oneLine(bucket === undefined ? text : `${bucket}: ${text}`), "mirror");
  const stopping = new AbortController();
  let running: Promise<void> | undefined;
  return {
    start: async (address) => {
      const client = await connect({ addresses: [address], runtime });
      const parts = { client, runtime, signal: stopping.signal };
      running = runMirrors(parts, service, { ...options, yes: flags.yes, say }).finally(() => client.close());
    },
    stop: async () => {
      stopping.abort();
      await running;
    },
  };
}
