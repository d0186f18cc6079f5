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
      ["All commands and topics", "$0 help --all"],
      ["Flags and examples of a command", "$0 help put"],
      ["Flags and examples of a subcommand", "$0 help token create"],
      ["If you know rclone, mc or juicefs", "$0 help coming-from"],
      ["The consistency guarantees", "$0 help consistency"],
    ],
  });

  readonly all = Option.Boolean("-a,--all", false, {
    description: "list all commands and topics; a terminal otherwise shows only the common commands",
  });
  readonly topic = Option.String({ name: "COMMAND|TOPIC", required: false });
  readonly subcommand = Option.String({ name: "SUBCOMMAND", required: false });

  override async run(output: Output): Promise<Exit> {
    const text = this.topic === undefined ? this.context.fullOverview() : await this.#textOf(this.topic);
    output.row({ topic: [this.topic, this.subcommand].join(" ").trim(), text });
    output.text(text);
    return Exit.DONE;
  }

  async #textOf(wanted: string): Promise<string> {
    const { verbs } = this.context;
    const verb = verbs.find(({ name }) => name === wanted);
    const topic = TOPICS.find(({ name }) => name === wanted);
    const words = this.subcommand === undefined ? [] : [this.subcommand];
    if (verb === undefined && topic === undefined) throw unknownCommand(wanted, verbs, words);
    const selection = verb && (await select(verb, words));
    if (words.length > 0) {
      if (verb === undefined || selection?.group === undefined) throw new QdfsError("BAD_USAGE", `${wanted} has no subcommands`);
      requireRunnable(verb, selection);
    }
    return verb && selection ? helpOf(verb, selection) : ((await topic?.load()) ?? "");
  }
}
