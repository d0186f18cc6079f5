/** The base class of the commands that change files. Their clients obey the rules of buckets, or warn. */
import type { Client } from "../../client/connect.ts";
import type { WritePurpose } from "../../frontends/buckets/rule-guard.ts";
import { ClientCommand, type ClientOptions } from "./base-command.ts";

export abstract class WriteCommand extends ClientCommand {
  protected writePurpose(): WritePurpose {
    return "write";
  }

  protected override async connectServing(cluster: string | undefined, own?: ClientOptions): Promise<Client> {
    const [client, { withBucketRules }, { realRuntime }] = await Promise.all([
      super.connectServing(cluster, own),
      import("../../frontends/buckets/rule-guard.ts"),
      import("../../adapters/runtime/runtime.ts"),
    ]);
    return withBucketRules(client, realRuntime(), this.writePurpose(), (warning) => this.warnOfRule(warning));
  }
}
