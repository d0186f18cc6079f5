/** What this DataNode does for traced operations, as steps of their traces. */
import { changeIn, kindOf } from "../access/table.ts";
import { checkedTraceparent } from "../base/trace-context.ts";
import type { Step, Tracer } from "../ports.ts";
import type { RequestBody } from "../wire/messages.ts";
import { outcomeOf } from "./health/operation-meter.ts";
import type { Reply } from "./replica/commit-batch.ts";

function stepOf(request: RequestBody, parent: string, node: string): Step {
  const { mutate, accept, prepare, read, fetch, settle } = request;
  const path = (mutate ?? accept ?? prepare ?? read ?? fetch ?? settle)?.path;
  const operation = mutate?.operation.random ?? accept?.random;
  return {
    name: mutate ? `coordinate ${changeIn(mutate)}` : (kindOf(request) ?? "unknown"),
    kind: "server",
    parent,
    facts: { "qdfs.node": node, ...(path && { "qdfs.path": path }), ...(operation && { "qdfs.operation": operation }) },
  };
}

/** A step begins with a traced request, and ends with the reply to it. What `request` causes belongs to this step. */
export function step<Asked extends RequestBody>(
  tracer: Tracer | undefined,
  node: string,
  request: Asked,
  reply: Reply,
): { readonly request: Asked; readonly reply: Reply } {
  const context = checkedTraceparent(request.trace);
  const span = context && tracer?.begin(stepOf(request, context, node));
  if (!span) return { request: { ...request, trace: context }, reply };
  const ending: Reply = (answer) => {
    span.end(outcomeOf(answer));
    reply(answer);
  };
  return { request: { ...request, trace: span.context }, reply: ending };
}
