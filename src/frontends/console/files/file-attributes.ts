/** The web console's API calls that change the tags or the legal hold of a file. Neither creates a new version. */

import * as v from "valibot";
import type { FileVersion } from "../../../client/types.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import { storedId } from "../../buckets/versions.ts";
import { holdOf, withoutLock } from "../../s3/gateway/locks.ts";
import { formatTags } from "../../s3/log/request-record.ts";
import { checkedTags, TAGGING } from "../../s3-protocol/attributes.ts";
import { makingRoom } from "../../s3-protocol/part-checksums.ts";
import { count, path, text } from "../buckets/query.ts";
import { jsonIn } from "../requests/batch.ts";
import type { UncheckedRequest } from "../requests/call.ts";
import { type Need, onObject } from "../requests/needs.ts";

const TagList = v.array(v.strictTuple([v.string(), v.string()]));

export async function setTags(request: UncheckedRequest): Promise<object> {
  const tags = checkedTags(await jsonIn(request.body, TagList));
  if (request.record !== undefined) request.record.value = formatTags(tags);
  return await amend(request, "PutObjectTagging", { [TAGGING]: tags });
}

export async function setLegalHold(request: UncheckedRequest): Promise<object> {
  return await amend(request, "PutObjectLegalHold", holdOf(text(request.query, "status")));
}

/** Changes only the version that the page has shown, which the query names as `current`. @throws QdfsError VERSION_DIFFERS */
async function amend(request: UncheckedRequest, action: Need["action"], headers: FileVersion["headers"]): Promise<object> {
  const file = path(request.query);
  const need = { ...onObject(action, file), headers: new Map(Object.entries(headers)) };
  const { client, buckets } = await request.permit(need);
  if (action === "PutObjectLegalHold" && (await buckets.requireCurrent(need.bucket)).objectLock === undefined)
    throw withoutLock();
  const current = await client.head(file);
  // A policy may depend on the file's tags, and the file may have been replaced since the first check.
  if (
    current?.version !== count(request.query, "current") ||
    (await request.rights.authorizerFor(need)?.allowsFor(current, need)) === false
  )
    throw new QdfsError("VERSION_DIFFERS", `${file} was replaced or deleted meanwhile, so nothing was changed`);
  await client.amend(file, storedId(current), makingRoom(current.headers, headers));
  return {};
}
