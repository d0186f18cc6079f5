/** What ends a wait for DataNodes that do not answer. Pure. */

import { nodeName } from "../../base/ids.ts";
import { shellCommand } from "../../base/shell.ts";
import { andList } from "../../base/text.ts";
import type { Node } from "../../wire/generated/messages.ts";

/** Takes at least one DataNode. If the cluster cannot do without it, the suggested command refuses, and says what to do first. */
export function formatMissingNodes(missing: readonly Pick<Node, "number">[]): string {
  const names = missing.map(({ number }) => nodeName(number));
  const [state, start, subject] = names.length === 1 ? ["does", "it", "it"] : ["do", "them", names[0]];
  const removal = shellCommand`qdfs remove --dead ${names.slice(0, 1)}`;
  return `${andList(names)} ${state} not answer. Start ${start}, or if ${subject} will never return, run: ${removal}`;
}
