/** Makes a save through a temporary file, as by `sed -i`, keep the file's S3 headers and metadata, like a save in place. */

import { Draft } from "../../client/files/draft.ts";
import { ifUnchanged } from "../../client/files/preconditions.ts";
import { codeOf } from "../../core/base/errors.ts";
import { hasCustomerKey } from "../../core/register/customer-key.ts";
import { lastingHeaders } from "../../core/register/file-attributes.ts";
import type { Node } from "./node.ts";
import { attributesOf } from "./stat.ts";
import type { Tree } from "./tree.ts";
import { inlineOf } from "./view.ts";

/**
 * Gives a temporary file the content type, the headers and the metadata of the file that it is about to replace. Metadata of its
 * own wins. That takes a new version with the same chunks. The caller must hold the locks on both paths.
 */
export async function inherit(tree: Tree, node: Node, replaced: Node | undefined): Promise<void> {
  const { client, by } = tree.ports;
  const [source, target] = [node.stored, replaced?.stored];
  if (source === undefined || target === undefined || node.type !== "file" || replaced?.type !== "file") return;
  if (hasCustomerKey(source)) return;
  const headers = lastingHeaders(source) === undefined ? lastingHeaders(target) : undefined;
  const contentType = source.contentType || target.contentType;
  const takesMetadata = Object.keys(source.metadata).length === 0 && Object.keys(target.metadata).length > 0;
  if (headers === undefined && contentType === source.contentType && !takesMetadata) return;

  const inherited = {
    contentType,
    ...(headers && { headers: () => headers }),
    ...(takesMetadata && { metadata: target.metadata }),
  };
  const inline = node.file?.draft.inline ?? (await inlineOf(client, node.path, source));
  const draft = new Draft(tree.ports, node.path, { version: source, inline });
  try {
    tree.rebase(node, await draft.commit({ ...attributesOf(node), ...inherited, ...ifUnchanged(source), by }));
  } catch (error) {
    if (codeOf(error) !== "VERSION_DIFFERS") throw error; // the move detects the conflict too
  } finally {
    draft.close();
  }
}
