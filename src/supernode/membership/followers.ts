/** The DataNodes that have promised to follow a SuperNode (P17, P36). */

import { QdfsError } from "../../core/base/errors.ts";
import { nodeName } from "../../core/base/ids.ts";
import type { ControlConnection } from "../../core/ports.ts";
import type { FollowReply, FollowRequest, Node } from "../../core/wire/generated/messages.ts";

export class Followers {
  readonly #known = new Set<string>();

  add({ number, diskId }: Pick<Node, "number" | "diskId">): void {
    this.#known.add(`${number} ${diskId}`);
  }

  has({ number, diskId }: Pick<Node, "number" | "diskId">): boolean {
    return this.#known.has(`${number} ${diskId}`);
  }

  clear(): void {
    this.#known.clear();
  }
}

/**
 * Asks a DataNode to follow a SuperNode.
 * @throws QdfsError like Member/Follow; ACCESS_DENIED: it answers for another DataNode
 */
export async function askToFollow(dataNode: ControlConnection, request: FollowRequest): Promise<FollowReply> {
  const reply = await dataNode.follow(request);
  const { server } = dataNode;
  if (server === undefined || server === nodeName(reply.number)) return reply;
  throw new QdfsError("ACCESS_DENIED", `${server} answers for ${nodeName(reply.number)}`);
}
