import { Command, Option } from "clipanion";
import { Exit } from "../../base/errors.ts";
import { QdfsCommand } from "../base-command.ts";
import { commandHelp } from "../entry/help.ts";
import { unknownCommand } from "../entry/other-names.ts";
import { TOPICS } from "../entry/topics.ts";
import type { Output } from "../output/output.ts";

export class HelpCommand extends QdfsCommand {
  static override paths = [["help"]];
  static override usage = Command.Usage({
    examples: [
      ["Flags and examples of a command", "$0 help put"],
      ["If you know rclone, mc or juicefs", "$0 help coming-from"],
      ["What is promised", "$0 help consistency"],
    ],
  });

  readonly topic = Option.String({ name: "COMMAND|TOPIC" });

  override async run(output: Output): Promise<Exit> {
    const { verbs } = this.context;
    const verb = verbs.find(({ name }) => name === this.topic);
    const topic = TOPICS.find(({ name }) => name === this.topic);
    if (verb === undefined && topic === undefined) throw unknownCommand(this.topic, verbs);
    const text = verb === undefined ? ((await topic?.load()) ?? "") : await commandHelp(verb);
    output.row({ topic: this.topic, text });
    output.text(text);
    return Exit.DONE;
  }
}
