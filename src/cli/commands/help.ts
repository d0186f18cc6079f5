import { Command, Option } from "clipanion";
import { Exit, QdfsError } from "../../core/base/errors.ts";
import { QdfsCommand } from "../base/base-command.ts";
import { helpOf } from "../help/help.ts";
import { TOPICS } from "../help/topics.ts";
import type { Output } from "../output/output.ts";
import { unknownCommand } from "../parsing/other-names.ts";
import { requireRunnable, select } from "../parsing/subcommands.ts";

export class HelpCommand extends QdfsCommand {
  static override paths = [["help"]];
  static override usage = Command.Usage({
    examples: [
      ["Flags and examples of a command", "$0 help put"],
      ["Flags and examples of a subcommand", "$0 help token create"],
      ["If you know rclone, mc or juicefs", "$0 help coming-from"],
      ["The consistency guarantees", "$0 help consistency"],
    ],
  });

  readonly topic = Option.String({ name: "COMMAND|TOPIC" });
  readonly subcommand = Option.String({ name: "SUBCOMMAND", required: false });

  override async run(output: Output): Promise<Exit> {
    const { verbs } = this.context;
    const verb = verbs.find(({ name }) => name === this.topic);
    const topic = TOPICS.find(({ name }) => name === this.topic);
    if (verb === undefined && topic === undefined) throw unknownCommand(this.topic, verbs);
    const words = this.subcommand === undefined ? [] : [this.subcommand];
    const selection = verb && (await select(verb, words));
    if (words.length > 0) {
      if (verb === undefined || selection?.group === undefined)
        throw new QdfsError("BAD_USAGE", `${this.topic} has no subcommands`);
      requireRunnable(verb, selection);
    }
    const text = verb && selection ? helpOf(verb, selection) : ((await topic?.load()) ?? "");
    output.row({ topic: [this.topic, ...words].join(" "), text });
    output.text(text);
    return Exit.DONE;
  }
}
