/** Carries out a request whose signer is known: finds its operation, has it authorized, and calls its handler. */
import { readXml, type XmlNode } from "../parse-xml.ts";
import { validateXml } from "../xml-shape.ts";
import { NO_DOCUMENT } from "./acl.ts";
import { Authorizer } from "./authorize.ts";
import type { Call, S3Response } from "./call.ts";
import type { Arrival } from "./condition-values.ts";
import { ENCRYPTION, encryptionHeaders, honourEncryption } from "./encryption.ts";
import { needsOf } from "./needs.ts";
import { operationOf } from "./operations.ts";
import type { Store } from "./owners.ts";

export type Received = Omit<Call, keyof Store | "authorizer" | "document" | "by">;

/** Conditions of policies can be about what the bodies of these say. */
const JUDGED_BY_BODY = ["PutObjectTagging", "PutObjectRetention", "PutObjectLegalHold", "PutObjectAcl", "PutBucketAcl"];

export async function carryOut(received: Received, arrival: Arrival): Promise<S3Response> {
  const { request, signer, nowMs, owners } = received;
  const { name, action, handler, headers, xml, isCached, showsEncryption } = operationOf(request);
  let reading: Promise<XmlNode> | undefined;
  const read = async (ifEmpty?: XmlNode): Promise<XmlNode> => {
    const sent = await readXml(received.payload(), ifEmpty);
    if (xml !== undefined && sent !== ifEmpty) validateXml(sent, xml);
    return sent;
  };
  const document: Call["document"] = (ifEmpty) => {
    reading ??= read(ifEmpty);
    return reading;
  };
  const judged = JUDGED_BY_BODY.includes(name) ? await document(name.endsWith("Acl") ? NO_DOCUMENT : undefined) : undefined;
  const authorizer = new Authorizer(owners, { ...arrival, request, operation: name, signer, nowMs, document: judged });
  // The objects of DeleteObjects are judged one by one.
  const own = (): Store => (signer === undefined ? owners.nobody : owners.storeFor(signer.key.accessKey));
  const store = name === "DeleteObjects" ? own() : await authorizer.permit(needsOf(action, headers, request));
  if (headers.has(ENCRYPTION)) await honourEncryption({ ...store, request });
  const answer = await handler({ ...received, ...store, authorizer, document, by: signer?.key.accessKey ?? "anybody" });
  const encryption = showsEncryption || headers.has(ENCRYPTION) ? encryptionHeaders(store) : undefined;
  return { ...answer, headers: { "x-qdfs-guarantee": isCached ? "eventual" : "linearizable", ...encryption, ...answer.headers } };
}
