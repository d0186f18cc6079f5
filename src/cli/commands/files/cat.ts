import { Command, Option } from "clipanion";
import type { Exit } from "../../../core/base/errors.ts";
import { parseVersionedPath } from "../../../core/base/path.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { consistencyFlag, grpcFlag } from "../../flags/options.ts";
import { parseReadFlags, readQuorumFlag } from "../../flags/request-quorum.ts";
import { followLinks } from "../../locations/links.ts";
import { expandPatterns, typedItems } from "../../locations/patterns.ts";
import { onVersion, type TypedFile } from "../../locations/typed-files.ts";
import { forEachItem } from "../../output/batch-report.ts";
import type { Output } from "../../output/output.ts";

export class CatCommand extends ClientCommand {
  static override paths = [["cat"]];
  static override usage = Command.Usage({
    details: `
      Writes the files to standard output, one after the other. If one fails, the error is reported and the others are still
      written. With --quorum, the guarantee of each read is printed on stderr.
    `,
    examples: [
      ["Print a file", "$0 cat /hello.txt"],
      ["Print two of its versions", "$0 cat /hello.txt@1 /hello.txt@2"],
    ],
  });

  readonly consistency = consistencyFlag();
  readonly quorum = readQuorumFlag();
  override readonly grpc = grpcFlag();
  readonly files = Option.Rest({ name: "PATH[@V]", required: 1 });

  override async run(output: Output): Promise<Exit> {
    const wanted = typedItems(this.files, parseVersionedPath, "files");
    const consistencyIn = parseReadFlags(this);
    return await this.withFiles(async (client) => {
      const consistency = await consistencyIn(client);
      return await forEachItem(output, await expandPatterns(client, output, wanted), async (file) => {
        const get = (one: TypedFile) =>
          onVersion(client, output, one, ({ path, version }) => client.get(path, { version, consistency }));
        const result = await followLinks(await get(file), (path) => get({ path, version: 0 }));
        for await (const piece of result.passingBody) await output.bytes(piece);
        if (this.quorum !== undefined) (await import("../../transfers/single-files.ts")).sayPrinted(output, result);
      });
    });
  }
}
