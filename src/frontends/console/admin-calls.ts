/** The web console's API calls for buckets and users, with the rights that each needs. calls.ts lists all calls. */

import type { Action } from "../iam/policy/actions.ts";
import { bucketPolicy, putBucketPolicy, removeBucketPolicy, setPublic } from "./access/bucket-policy.ts";
import { attachToDirectory, detachFromDirectory, listDirectory, showPerson } from "./access/directory.ts";
import { changeGrant, listGrants } from "./access/grants.ts";
import { keyAccess } from "./access/key-access.ts";
import { deletableFolders, endShares, lastingAccess } from "./access/lasting-access.ts";
import { ownFolders } from "./access/own-folders.ts";
import { publicAccess, publicPrefixes, regionsAt } from "./access/public-prefixes.ts";
import { folderReach, moveAccess, possibleMoves } from "./access/reach.ts";
import {
  changeServiceAccount,
  createServiceAccount,
  listServiceAccounts,
  removeServiceAccount,
} from "./access/service-accounts.ts";
import * as users from "./access/users.ts";
import * as settings from "./buckets/bucket-settings.ts";
import { bucketSizes, changeBucket, createBucket, listBuckets, oneBucket, removeBucket } from "./buckets/buckets.ts";
import { keepPast, keptPast } from "./buckets/kept-past.ts";
import { bucket, path, text } from "./buckets/query.ts";
import { freeSpace, spaceOf, storeSpace, toCount, uploadSpace } from "./buckets/space.ts";
import {
  auditingCall,
  type Call,
  type ConsoleRequest,
  managerCall,
  operatorCall,
  ownSecretCall,
  perKeyCall,
  s3Call,
  serviceAccountCall,
} from "./requests/call.ts";
import { onBucket, onFolder, toPublish } from "./requests/needs.ts";

/** `name` is the query parameter that names the bucket, user, group or policy. */
type Handler = (request: ConsoleRequest, name: string) => Promise<object>;

function bucketCall(action: Action, handler: Handler): Call {
  return s3Call(
    (query) => [onBucket(action, bucket(query))],
    (request) => handler(request, bucket(request.query)),
  );
}

function entryCall(handler: Handler): Call {
  return managerCall((request) => handler(request, text(request.query, "name")));
}

export const ADMIN_CALLS: readonly (readonly [name: string, call: Call])[] = [
  ["GET buckets", perKeyCall(listBuckets)],
  ["GET bucket-sizes", perKeyCall(bucketSizes)],
  [
    "GET space",
    s3Call(
      (query) => [toCount(path(query))],
      (request) => spaceOf(request, path(request.query)),
    ),
  ],
  ["GET store-space", operatorCall(storeSpace)],
  ["GET upload-space", operatorCall((request) => uploadSpace(request, path(request.query)))],
  ["POST free-space", operatorCall((request) => freeSpace(request, bucket(request.query)))],
  ["GET bucket", bucketCall("ListBucket", oneBucket)],
  [
    "POST create-bucket",
    auditingCall(
      (request) => request.permit(onBucket("CreateBucket", bucket(request.query))),
      (own, permitted) => createBucket(permitted, bucket(permitted.query), own),
    ),
  ],
  ["POST change-bucket", perKeyCall((request) => changeBucket(request, bucket(request.query)))],
  [
    "POST remove-bucket",
    auditingCall(
      (request) => request.permit(onBucket("DeleteBucket", bucket(request.query))),
      (own, permitted) => removeBucket(permitted, bucket(permitted.query), own),
    ),
  ],
  ["GET bucket-keep", operatorCall((request) => keptPast(request, bucket(request.query)))],
  ["POST bucket-keep", operatorCall((request) => keepPast(request, bucket(request.query)))],
  ["GET lifecycle", bucketCall("GetLifecycleConfiguration", settings.lifecycleRules)],
  ["POST lifecycle-rule", bucketCall("PutLifecycleConfiguration", settings.putLifecycleRule)],
  ["POST remove-lifecycle-rule", bucketCall("PutLifecycleConfiguration", settings.removeLifecycleRule)],
  ["GET cors", bucketCall("GetBucketCORS", settings.corsRules)],
  ["GET default-cors", bucketCall("GetBucketCORS", settings.defaultCors)],
  ["POST cors-rule", bucketCall("PutBucketCORS", settings.putCorsRule)],
  ["POST remove-cors-rule", bucketCall("PutBucketCORS", settings.removeCorsRule)],
  ["GET notifications", bucketCall("GetBucketNotification", settings.notifications)],
  ["GET retention", bucketCall("GetBucketObjectLockConfiguration", settings.retention)],
  ["POST retention", bucketCall("PutBucketObjectLockConfiguration", settings.putRetention)],
  ["GET bucket-policy", bucketCall("GetBucketPolicy", bucketPolicy)],
  ["POST bucket-policy", bucketCall("PutBucketPolicy", putBucketPolicy)],
  ["POST remove-bucket-policy", bucketCall("DeleteBucketPolicy", removeBucketPolicy)],
  ["GET public", perKeyCall((request) => publicPrefixes(request, path(request.query)))],
  ["GET public-regions", perKeyCall((request) => regionsAt(request, path(request.query)))],
  [
    "GET public-access",
    s3Call(
      (query) => [onBucket("GetBucketPolicy", onFolder("ListBucket", path(query)).bucket)],
      (request) => publicAccess(request, path(request.query)),
    ),
  ],
  ["POST public", s3Call((query) => toPublish(path(query)), setPublic)],

  ["GET reach", managerCall((request) => folderReach(request, path(request.query)))],
  ["POST move-access", auditingCall(possibleMoves, moveAccess)],
  ["POST lasting-access", auditingCall(deletableFolders, lastingAccess)],
  ["POST end-shares", managerCall(endShares)],
  ["GET grants", serviceAccountCall(listGrants)],
  ["POST grant", serviceAccountCall(changeGrant)],
  ["GET key-access", auditingCall(async () => {}, keyAccess)],
  ["GET own-folders", perKeyCall((request) => ownFolders(request, path(request.query)))],
  ["POST own-secret", ownSecretCall(users.changeOwnSecret)],
  ["GET users", managerCall(users.listUsers)],
  ["GET people", managerCall(users.listSignIns)],
  ["POST revoke-sessions", entryCall(users.endSessions)],
  ["GET directory", managerCall(listDirectory)],
  ["GET person", entryCall(showPerson)],
  ["POST directory-attach", managerCall(attachToDirectory)],
  ["POST directory-detach", managerCall(detachFromDirectory)],
  ["GET can", managerCall(users.can)],
  ["POST create-user", entryCall(users.createUser)],
  ["POST change-user", entryCall(users.changeUser)],
  ["POST user-secret", entryCall(users.replaceSecret)],
  ["POST remove-user", entryCall(users.removeUser)],
  ["POST create-group", entryCall(users.createGroup)],
  ["POST change-group", entryCall(users.changeGroup)],
  ["POST remove-group", entryCall(users.removeGroup)],
  ["POST create-policy", entryCall(users.createPolicy)],
  ["POST change-policy", entryCall(users.changePolicy)],
  ["POST remove-policy", entryCall(users.removePolicy)],
  ["GET service-accounts", serviceAccountCall(listServiceAccounts)],
  ["POST create-service-account", serviceAccountCall(createServiceAccount)],
  ["POST change-service-account", serviceAccountCall(changeServiceAccount)],
  ["POST remove-service-account", serviceAccountCall(removeServiceAccount)],
];
