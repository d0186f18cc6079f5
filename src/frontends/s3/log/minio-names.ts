/** The names that MinIO gives to operations in audit entries and traces. Collectors' queries and `mc` filter by them. */

import type { RequestRecord } from "./request-record.ts";

/** Only the operations that Amazon names differently. */
const S3_NAMES: Readonly<Record<string, string>> = {
  CreateBucket: "PutBucket",
  CreateMultipartUpload: "NewMultipartUpload",
  DeleteObjects: "DeleteMultipleObjects",
  GetBucketAccelerateConfiguration: "GetBucketAccelerate",
  GetBucketAcl: "GetBucketACL",
  GetBucketLifecycleConfiguration: "GetBucketLifecycle",
  GetBucketNotificationConfiguration: "GetBucketNotification",
  GetBucketReplication: "GetBucketReplicationConfig",
  GetObjectAcl: "GetObjectACL",
  GetObjectLockConfiguration: "GetBucketObjectLockConfig",
  ListenBucketNotification: "ListenNotification",
  ListObjects: "ListObjectsV1",
  ListParts: "ListObjectParts",
  PostObject: "PostPolicyBucket",
  PutBucketAcl: "PutBucketACL",
  PutBucketLifecycleConfiguration: "PutBucketLifecycle",
  PutBucketNotificationConfiguration: "PutBucketNotification",
  PutObjectAcl: "PutObjectACL",
  PutObjectLockConfiguration: "PutBucketObjectLockConfig",
  UploadPart: "PutObjectPart",
  UploadPartCopy: "CopyObjectPart",
};

/** By the path after /minio/admin/v3/. */
const ADMIN_NAMES: Readonly<Record<string, string>> = {
  "add-canned-policy": "AddCannedPolicy",
  "add-service-account": "AddServiceAccount",
  "add-user": "AddUser",
  datausageinfo: "DataUsageInfo",
  "delete-service-account": "DeleteServiceAccount",
  "get-bucket-quota": "GetBucketQuotaConfig",
  group: "GetGroup",
  groups: "ListGroups",
  "idp/builtin/policy-entities": "ListPolicyMappingEntities",
  "idp/builtin/policy/attach": "AttachDetachPolicyBuiltin",
  "idp/builtin/policy/detach": "AttachDetachPolicyBuiltin",
  "idp/ldap/add-service-account": "AddServiceAccountLDAP",
  "idp/ldap/list-access-keys": "ListAccessKeysLDAP",
  "idp/ldap/list-access-keys-bulk": "ListAccessKeysLDAPBulk",
  "idp/ldap/policy-entities": "ListLDAPPolicyMappingEntities",
  "idp/ldap/policy/attach": "AttachDetachPolicyLDAP",
  "idp/ldap/policy/detach": "AttachDetachPolicyLDAP",
  info: "ServerInfo",
  "info-access-key": "InfoAccessKey",
  "info-canned-policy": "InfoCannedPolicy",
  "info-service-account": "InfoServiceAccount",
  "list-access-keys-bulk": "ListAccessKeysBulk",
  "list-canned-policies": "ListCannedPolicies",
  "list-service-accounts": "ListServiceAccounts",
  "list-users": "ListUsers",
  "remove-canned-policy": "RemoveCannedPolicy",
  "remove-user": "RemoveUser",
  "set-bucket-quota": "PutBucketQuotaConfig",
  "set-group-status": "SetGroupStatus",
  "set-user-or-group-policy": "SetPolicyForUserOrGroup",
  "set-user-status": "SetUserStatus",
  trace: "Trace",
  "update-group-members": "UpdateGroupMembers",
  "update-service-account": "UpdateServiceAccount",
  "user-info": "GetUserInfo",
};

/** An operation that MinIO lacks keeps its own name. A call of the web console counts as the S3 operation with its effect. */
export function minioName({ api, operation, s3Operation }: Pick<RequestRecord, "api" | "operation" | "s3Operation">): string {
  const [names, name] = [api === "admin" ? ADMIN_NAMES : S3_NAMES, s3Operation || operation];
  return (Object.hasOwn(names, name) ? names[name] : name) || "Unknown";
}
