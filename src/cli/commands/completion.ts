import { Command, Option } from "clipanion";
import type { Client } from "../../client/connect.ts";
import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { Exit, QdfsError } from "../../core/base/errors.ts";
import { nodeName } from "../../core/base/ids.ts";
import { formatEntryPath } from "../../core/views/files.ts";
import { processTimers } from "../../host/supervisor/time-limit.ts";
import { ClientCommand } from "../base/base-command.ts";
import { TOPICS } from "../help/topics.ts";
import { type Location, parseLocation, readClusters } from "../locations/clusters.ts";
import type { Output } from "../output/output.ts";
import { arrange, beforeDashes, valueFlagsOf, verbFirst } from "../parsing/arguments.ts";
import { definitionsOf, lastWordOf, runnablesOf, select } from "../parsing/subcommands.ts";
import type { RunnableCommand } from "../parsing/verb.ts";
import { roleOf } from "../parsing/verb.ts";

/**
 * What each shell runs. All of them ask `qdfs completion words` how to complete the last word. In bash, the script must quote
 * the results. Otherwise bash would execute a name such as `$(rm -r ~)`.
 */
const SCRIPTS: Readonly<Record<string, string>> = {
  bash: `_qdfs() {
  local word typed kept= last=\${COMP_WORDS[COMP_CWORD]} line=\${COMP_WORDS[*]:0:COMP_CWORD+1}
  local quote=\${last:0:1}
  if [[ $quote == [\\'\\"] && \${last:1} != *"$quote"* ]]; then
    typed=("\${COMP_WORDS[@]:0:COMP_CWORD}" "\${last:1}")
  else
    # bash splits words at : and =, and replaces only the last part. The dot keeps an empty last word.
    [[ -n \${COMP_LINE-} ]] && line=\${COMP_LINE:0:COMP_POINT}
    IFS=' ' read -a typed <<< "$line."
    IFS= read word <<< "\${2-$last}"
    last=\${typed[\${#typed[@]}-1]%.} quote=
    typed[\${#typed[@]}-1]=$last kept=\${last%"$word"}
  fi
  COMPREPLY=()
  while IFS= read -r word; do
    case $quote in
      \\') word=$(sed "s/'/'\\\\\\\\''/g" <<< "$word") ;;
      \\") word=$(sed 's/["\\\\$\`]/\\\\&/g; s/!/"\\\\!"/g' <<< "$word") ;;
      *) printf -v word %q "\${word#"$kept"}" ;;
    esac
    COMPREPLY+=("$word")
  done < <(qdfs completion words -- "\${typed[@]:1}" 2>/dev/null)
  [[ \${COMPREPLY[0]-} == */ ]] && compopt -o nospace
}
complete -o default -F _qdfs qdfs`,
  zsh: `#compdef qdfs
_qdfs() {
  local -a found
  found=("\${(@f)$(qdfs completion words -- "\${(@Q)words[2,CURRENT-1]}" "\${(Q)PREFIX}" 2>/dev/null)}")
  [[ -z $found ]] && { _files; return }
  compadd -S '' -- \${(M)found:#*/}
  compadd -- \${found:#*/}
}
compdef _qdfs qdfs`,
  fish: `function __qdfs_words
  set -l typed (commandline -opc)
  set -l word (commandline -ct | string unescape)
  qdfs completion words -- $typed[2..-1] "$word" 2>/dev/null
end
complete -c qdfs -a '(__qdfs_words)'`,
};

const CLUSTER_FLAGS: readonly string[] = ["-c", "--cluster"];
const CANDIDATES_MAX = 200;
/** The timeout for completing paths. It is short, because the user is waiting. */
const PATHS_TIMEOUT_MS = 1_000;

export class CompletionCommand extends ClientCommand {
  static override paths = [["completion"]];
  static override usage = Command.Usage({
    details: `
      Prints a script that lets your shell complete commands, subcommands, flags, DataNodes, names of clusters, and paths in the cluster.
    `,
    examples: [
      ["bash: add this to ~/.bashrc", 'eval "$($0 completion bash)"'],
      ["zsh: add this to ~/.zshrc, after compinit", 'eval "$($0 completion zsh)"'],
      ["fish", "$0 completion fish > ~/.config/fish/completions/qdfs.fish"],
    ],
  });

  readonly shell = Option.String({ name: "bash|zsh|fish" });
  readonly typed = Option.Rest();

  override async run(output: Output): Promise<Exit> {
    if (this.shell === "words") {
      const found = await this.#candidates(verbFirst(this.typed.slice(0, -1)), this.typed.at(-1) ?? "");
      if (found.length > 0) output.text(found.join("\n"));
      return Exit.DONE;
    }
    const script = Object.hasOwn(SCRIPTS, this.shell) ? SCRIPTS[this.shell] : undefined;
    if (script === undefined) throw new QdfsError("BAD_USAGE", `completion is for bash, zsh and fish, not ${this.shell}`);
    output.row({ shell: this.shell, script });
    output.text(script);
    return Exit.DONE;
  }

  /** The completions of `word`, given the words before it. If there are none, the shell offers local files. */
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: it has one branch for each kind of argument
  async #candidates(before: readonly string[], word: string): Promise<readonly string[]> {
    const { verbs } = this.context;
    const [name, ...words] = before;
    const starting = (found: readonly string[]) => found.filter((one) => one.startsWith(word));
    const flag = before.at(-1) ?? "";
    if (CLUSTER_FLAGS.includes(flag)) return starting([...readClusters().keys()]);
    if (name === undefined || name.startsWith("-")) return starting(verbs.map((verb) => verb.name));
    if (name === "help") {
      if (words.length === 0) return starting([...verbs, ...TOPICS].map((one) => one.name));
      const group = words.length === 1 ? await verbs.find((one) => one.name === words[0])?.load() : undefined;
      return group !== undefined && "subcommands" in group ? starting(group.subcommands.map(lastWordOf)) : [];
    }
    const verb = verbs.find((one) => one.name === name);
    if (verb === undefined) return [];
    const { group, runnable, rest } = await select(verb, words);
    const { flags, valueFlags } = flagsOf(runnable === undefined ? await runnablesOf(verb) : [runnable]);
    if (flag === "--node" && valueFlags.has(flag)) return starting(await this.#nodes());
    if (valueFlags.has(flag)) return [];
    if (word.startsWith("-")) return starting(flags);
    if (group !== undefined && runnable === undefined) return starting(group.subcommands.map(lastWordOf));
    const arranged = arrange(rest, valueFlags);
    const index = arranged.slice(beforeDashes(arranged).length + 1).length;
    const role = roleOf({ ...verb, ...runnable }, index, index + 1);
    if (role === "node") return starting(await this.#nodes());
    if (role === "local") return [];
    const { location, prefix } = locationAt(before, word);
    if (location !== undefined) return (await this.#remotePaths(location.path, location.cluster)).map((path) => prefix + path);
    if (word.startsWith("/") || (word === "" && ["Files", "Versions and trash"].includes(verb.category) && role === "path"))
      return await this.#remotePaths(
        word || "/",
        words.find((_, index) => CLUSTER_FLAGS.includes(words[index - 1] ?? "")),
      );
    return [];
  }

  async #nodes(): Promise<readonly string[]> {
    return await this.withClient(async (client) => client.map.nodes.map(({ number }) => nodeName(number)));
  }

  /** Files and directories whose path begins with `word`. */
  async #remotePaths(word: string, cluster: string | undefined): Promise<readonly string[]> {
    const list = (client: Client): Promise<readonly string[]> =>
      withTimeout(processTimers, PATHS_TIMEOUT_MS, pathsFrom(client, word), () => []);
    return await this.withClient(list, cluster);
  }
}

/** Finds the cluster location being completed. bash splits `home:/docs` into three words, and only the last is completed. */
function locationAt(
  before: readonly string[],
  word: string,
): { readonly location: Location | undefined; readonly prefix: string } {
  const split = word === ":" ? [...before, word] : before;
  if (split.at(-1) !== ":") return { location: parseLocation(word), prefix: word.slice(0, word.indexOf(":") + 1) };
  return { location: parseLocation(`${split.at(-2)}:${word === ":" ? "" : word}`), prefix: "" };
}

function flagsOf(runnables: readonly RunnableCommand[]) {
  const definitions = definitionsOf(runnables);
  const flags = definitions.flatMap(({ options }) =>
    options.flatMap(({ definition }) => definition.split(" ")[0]?.split(",") ?? []),
  );
  return { flags: [...new Set(flags)], valueFlags: valueFlagsOf(definitions) };
}

async function pathsFrom(client: Client, word: string): Promise<readonly string[]> {
  const found: string[] = [];
  const directory = word.slice(0, word.lastIndexOf("/") + 1);
  // Everything that begins with the word comes after it, and the word itself may be complete.
  const after = word === directory ? undefined : word.slice(0, -1);
  for await (const entry of client.list(directory, { after, eventual: true, allowIncomplete: true })) {
    const { path } = entry;
    if (path > word && !path.startsWith(word)) break;
    const shown = formatEntryPath(entry);
    if (shown.startsWith(word)) found.push(shown);
    if (found.length === CANDIDATES_MAX) break;
  }
  return found;
}
