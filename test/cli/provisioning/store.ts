/** A store in this process, to which provisioning files are applied as the command and a start apply them. */
import { administratorOf } from "../../../src/cli/administration/administrator.ts";
import { provisionAtStart } from "../../../src/cli/provisioning/at-start.ts";
import { parseDeclaration } from "../../../src/cli/provisioning/declaration.ts";
import { exportStore, formatChange, shownChange } from "../../../src/cli/provisioning/export.ts";
import { parseSource } from "../../../src/cli/provisioning/source.ts";
import { type ApplyOptions, applyDeclaration } from "../../../src/host/provisioning/apply.ts";
import { runtime, startStore } from "../../host/backup/restore/store.ts";
import { lightenClusters } from "../../support/light-clusters.ts";
import { patientClient } from "../../support/patient-client.ts";

export const SECRETS = { ANNA_SECRET: "secret-of-anna", BERT_SECRET: "secret-of-bert", KEY_SECRET: "secret-of-the-key" };
export const ANNA = { accessKey: "anna", secretKey: SECRETS.ANNA_SECRET };
export const BERT = { accessKey: "bert", secretKey: SECRETS.BERT_SECRET };

export function declare(text: string, env: Record<string, string> = SECRETS) {
  return parseDeclaration(parseSource(text, "store.toml", "."), { env });
}

export async function startProvisioned(options: Parameters<typeof startStore>[0] = {}) {
  await using stack = new AsyncDisposableStack();
  // test/e2e/commands/provision.test.ts has the partitions and the separate caches of a real store.
  stack.use(lightenClusters());
  const store = stack.use(await startStore(options));
  const addresses = [store.address];
  const client = await patientClient({ addresses, runtime });
  stack.defer(() => client.close());
  const target = administratorOf(client, addresses, runtime);
  const resources = stack.move();
  return {
    ...store,
    target,

    /** Returns the changes as the command prints them. */
    async apply(text: string, { env, ...rest }: ApplyOptions & { env?: Record<string, string> } = {}): Promise<string> {
      const { differences } = await applyDeclaration(target, declare(text, env), rest);
      return differences.map(shownChange).map(formatChange).join("\n");
    },

    /** Returns what the server logs. */
    async start(text: string, { server = "", env = SECRETS, ...flags } = {}): Promise<string> {
      const said: string[] = [];
      const say = (line: string) => void said.push(line);
      const start = {
        file: undefined,
        server,
        targets: [],
        buckets: [],
        hasMirror: false,
        ...flags,
        output: { notice: say, warning: say },
      };
      await provisionAtStart(runtime, store.address, { ...start, env: { ...env, QDFS_PROVISION_TEXT: text } });
      return said.join("\n");
    },

    exported: () => exportStore(client, runtime),

    /** The versions of these registers. */
    versionsOf: (...names: string[]) => Promise.all(names.map(async (name) => (await client.head(name))?.version)),

    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}
