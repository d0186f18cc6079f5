/**
 * The rights that each call of the web console needs, written down independently of its declaration. rights.test.ts runs them on:
 * * the bucket `photos`, with `a.txt` (versions 1 and 2), `dir/b.txt`, `c.png`, `spare-1` to `spare-3`, and `gone.txt` in the
 *   trash;
 * * the empty buckets `empty` and `settings`;
 * * the user `anna` in the group `staff`, her service account `key-of-anna`, and the policy `of-anna`;
 * * the person `carl` of a directory.
 */
import type { Action } from "../../../src/frontends/iam/policy/actions.ts";

export interface RightsCase {
  /**
   * S3 actions, each of which is required. "service accounts" is a manager, or a user that may manage its own service accounts.
   * "session" is anybody who is signed in, and "provider" anybody who has done so through an identity provider.
   */
  readonly needs:
    | readonly [Action, ...Action[]]
    | "operator"
    | "manager"
    | "service accounts"
    | "own secret"
    | "session"
    | "provider";
  readonly query?: Record<string, string>;
  /** Anything but text is sent as JSON. */
  readonly body?: unknown;
}

const file = { path: "/photos/a.txt" };
const folder = { path: "/photos/dir" };
const justNow = {
  ...folder,
  get at() {
    return `${Date.now() - 2}`;
  },
};
const upload = { path: "/photos/large", upload: "0123456789abcdef" };

/** A call has several cases if its rights depend on what it is asked. */
type Cases = Readonly<Record<string, RightsCase | readonly RightsCase[]>>;

const FILE_CASES: Cases = {
  "GET files": { needs: ["ListBucket"], query: folder },
  "GET names": { needs: ["ListBucket"], query: { ...folder, begin: "b" } },
  "GET folder-rights": { needs: "session", query: folder },
  "GET trash": { needs: ["ListBucketVersions"], query: { path: "/photos" } },
  "GET copies": { needs: "operator", query: file },
  "GET versions": { needs: ["ListBucketVersions"], query: file },
  "GET tree": { needs: ["ListBucket"], query: folder },
  "GET keeping": { needs: ["ListBucket"], query: folder },
  "GET file": { needs: ["GetObject"], query: file },
  "GET view": { needs: ["GetObject"], query: { path: "/photos/c.png", current: "1" } },
  "POST zip": [
    { needs: ["GetObject"], query: folder, body: ["b.txt"] },
    { needs: ["ListBucket", "GetObject"], query: folder, body: [] },
  ],
  "GET zip": [
    { needs: ["GetObject"], query: { ...folder, name: "b.txt" } },
    { needs: ["ListBucket", "GetObject"], query: folder },
  ],
  "GET at-stake": { needs: ["PutObject"], query: file },
  "GET content": [
    { needs: ["GetObject"], query: file },
    { needs: ["DeleteObject", "GetObjectVersion"], query: { ...file, version: "1" } },
  ],
  "GET preview": [
    { needs: ["GetObject"], query: { ...file, bytes: "2" } },
    { needs: ["DeleteObject", "GetObjectVersion"], query: { ...file, bytes: "2", version: "1" } },
  ],
  "PUT content": { needs: ["PutObject"], query: { path: "/photos/new.txt" }, body: "new" },
  "PUT part": { needs: ["PutObject"], query: { path: upload.path, number: "1" }, body: "part" },
  "POST upload": { needs: ["PutObject"], query: { ...upload, parts: "1" } },
  "POST restore": { needs: ["DeleteObject", "GetObjectVersion", "PutObject"], query: { ...file, version: "1" } },
  "POST remove": { needs: ["DeleteObject"], query: { path: "/photos/spare-1" } },
  "POST abort-upload": { needs: ["AbortMultipartUpload"], query: upload },
  "POST create-folder": { needs: ["PutObject"], query: { path: "/photos/new" } },
  "POST tags": { needs: ["PutObjectTagging"], query: { path: "/photos/c.png", current: "1" }, body: [["team", "red"]] },
  "POST legal-hold": { needs: ["PutObjectLegalHold"], query: { path: "/photos/c.png", current: "1", status: "ON" } },
  "POST remove-files": { needs: ["DeleteObject"], body: [{ path: "/photos/spare-2" }] },
  "POST move-files": {
    needs: ["GetObject", "PutObject", "DeleteObject"],
    body: [{ path: "/photos/spare-3", to: "/photos/moved" }],
  },
  "POST restore-files": { needs: ["DeleteObject", "GetObjectVersion", "PutObject"], body: [{ path: "/photos/gone.txt" }] },
  "POST purge-files": { needs: ["DeleteObjectVersion"], body: [{ path: "/photos/gone.txt", version: 1 }] },
  "GET past": { needs: ["ListBucketVersions", "DeleteObject"], query: justNow },
  "GET rollback": { needs: ["ListBucketVersions", "DeleteObject"], query: justNow },
  "POST rollback-files": {
    needs: ["DeleteObject", "GetObjectVersion", "PutObject"],
    query: justNow,
    body: [{ ...file, version: 1 }],
  },
  "POST remove-unchanged-files": { needs: ["DeleteObject"], body: [{ ...file, version: 1 }] },
  "POST temporary-key": { needs: "provider", query: { ttl: "1h" } },
  "GET key-access": { needs: "session" },
  "GET sharing": { needs: "session" },
  "POST link": { needs: ["GetObject"], query: file, body: "endpoint=http://s3.example.com&ttl=1h" },
};

const settings = { name: "settings" };
const unknownRule = { ...settings, seen: "0" };
const denial = { Effect: "Deny", Principal: "*", Action: "s3:GetObjectAcl", Resource: "arn:aws:s3:::settings/never" };

const BUCKET_CASES: Cases = {
  "GET buckets": { needs: ["ListAllMyBuckets"] },
  "GET bucket-sizes": { needs: ["ListAllMyBuckets"] },
  "GET space": { needs: ["ListBucket"], query: folder },
  "GET store-space": { needs: "operator" },
  "POST free-space": { needs: "operator", query: { ...settings, trash: "" } },
  "GET bucket-keep": { needs: "operator", query: settings },
  "POST bucket-keep": { needs: "operator", query: settings, body: { keep: "off" } },
  "GET bucket": { needs: ["ListBucket"], query: { name: "photos" } },
  "POST create-bucket": { needs: ["CreateBucket"], query: { name: "fresh" } },
  "POST change-bucket": [
    { needs: "manager", query: { ...settings, quota: "1G" } },
    { needs: ["PutBucketVersioning"], query: { ...settings, versions: "on" } },
    { needs: ["PutBucketPolicy"], query: { ...settings, public: "none" } },
    { needs: ["PutBucketPolicy", "GetObject"], query: { ...settings, public: "read" } },
  ],
  "POST remove-bucket": { needs: ["DeleteBucket"], query: { name: "empty" } },
  "GET lifecycle": { needs: ["GetLifecycleConfiguration"], query: settings },
  "POST lifecycle-rule": { needs: ["PutLifecycleConfiguration"], query: settings, body: { id: "old", expireDays: "9" } },
  "POST remove-lifecycle-rule": { needs: ["PutLifecycleConfiguration"], query: unknownRule },
  "GET cors": { needs: ["GetBucketCORS"], query: settings },
  "GET default-cors": { needs: ["GetBucketCORS"], query: settings },
  "POST cors-rule": { needs: ["PutBucketCORS"], query: settings, body: { origins: "*", methods: "GET" } },
  "POST remove-cors-rule": { needs: ["PutBucketCORS"], query: unknownRule },
  "GET notifications": { needs: ["GetBucketNotification"], query: settings },
  "GET retention": { needs: ["GetBucketObjectLockConfiguration"], query: settings },
  "POST retention": { needs: ["PutBucketObjectLockConfiguration"], query: settings, body: { mode: "GOVERNANCE", period: "1" } },
  "GET public": { needs: ["ListBucket"], query: folder },
  "GET public-regions": { needs: ["ListBucket"], query: folder },
  "GET public-access": { needs: ["GetBucketPolicy"], query: folder },
  "POST public": { needs: ["GetBucketPolicy", "PutBucketPolicy", "GetObject"], query: { ...folder, public: "on" } },
  "GET bucket-policy": { needs: ["GetBucketPolicy"], query: settings },
  "POST bucket-policy": { needs: ["PutBucketPolicy"], query: settings, body: { text: JSON.stringify({ Statement: denial }) } },
  "POST remove-bucket-policy": { needs: ["DeleteBucketPolicy"], query: { name: "photos" } },
};

const anna = { name: "anna" };
const keyOfAnna = { accessKey: "key-of-anna" };
const readOnly = { text: JSON.stringify({ Statement: { Effect: "Allow", Action: "s3:GetObject", Resource: "arn:aws:s3:::*" } }) };

const USER_CASES: Cases = {
  "GET reach": { needs: "manager", query: folder },
  "POST move-access": [
    { needs: ["PutObject", "DeleteObject"], body: [{ from: "/photos/a.txt", to: "/photos/b.txt" }] },
    { needs: ["PutObject", "DeleteObject"], body: [{ from: "/photos/dir/", to: "/photos/new/" }] },
  ],
  "POST lasting-access": { needs: ["DeleteObject"], body: ["/photos/dir/"] },
  "POST end-shares": { needs: "manager", body: ["/photos/dir/"] },
  "GET grants": { needs: "service accounts" },
  "POST grant": [
    { needs: "manager", query: { kind: "user", ...anna }, body: { path: "photos" } },
    { needs: "service accounts", query: { kind: "key", name: "key-of-anna" }, body: { path: "photos" } },
  ],
  "GET own-folders": { needs: "session", query: folder },
  "POST own-secret": { needs: "own secret", body: { current: "mistyped", secretKey: "another-secret" } },
  "GET users": { needs: "manager" },
  "GET people": { needs: "manager" },
  "POST revoke-sessions": { needs: "manager", query: { name: "sso=leaver" } },
  "GET directory": { needs: "manager" },
  "GET person": { needs: "manager", query: { name: "ldap=carl" } },
  "POST directory-attach": { needs: "manager", body: { kind: "user", holder: "uid=carl,dc=org", policy: "readonly" } },
  "POST directory-detach": { needs: "manager", body: { kind: "user", holder: "uid=carl,dc=org", policy: "readonly" } },
  "GET can": { needs: "manager", query: { accessKey: "anna", action: "GetObject", resource: "photos/a.txt" } },
  "POST create-user": { needs: "manager", query: { name: "bert" } },
  "POST change-user": { needs: "manager", query: anna, body: { "add-policy": "readonly" } },
  "POST user-secret": { needs: "manager", query: anna },
  "POST remove-user": { needs: "manager", query: anna },
  "POST create-group": { needs: "manager", query: { name: "guests" } },
  "POST change-group": { needs: "manager", query: { name: "staff" }, body: { status: "off" } },
  "POST remove-group": { needs: "manager", query: { name: "staff" } },
  "POST create-policy": { needs: "manager", query: { name: "fresh" }, body: readOnly },
  "POST change-policy": { needs: "manager", query: { name: "writeonly", seen: "0" }, body: readOnly },
  "POST remove-policy": { needs: "manager", query: { name: "of-anna" } },
  "GET service-accounts": { needs: "service accounts", query: { user: "anna" } },
  "POST create-service-account": { needs: "service accounts", query: { user: "anna" } },
  "POST change-service-account": { needs: "service accounts", query: keyOfAnna, body: { status: "off" } },
  "POST remove-service-account": { needs: "service accounts", query: keyOfAnna },
};

const CLUSTER_CASES: Cases = {
  "GET session": { needs: "session" },
  "GET status": { needs: "operator" },
  "GET history": { needs: "operator", query: { spanMs: "1000" } },
  "GET events": { needs: "operator" },
  "GET explain": { needs: "operator", query: file },
  "GET node-files": { needs: "operator", query: { node: "dn-1" } },
  "GET upload-space": { needs: "operator", query: { path: "/" } },
  "GET scrubs": { needs: "operator" },
  "GET drain": { needs: "operator", query: { node: "dn-1" } },
  "GET quorum": { needs: "operator", query: { n: "1", w: "1", r: "1" } },
  "GET quorum-times": { needs: "operator", query: { n: "1" } },
  "GET response-times": { needs: "operator" },
  "GET keys": { needs: "operator" },
  "POST create-key": { needs: "operator", query: { name: "app", role: "reader" } },
  "POST revoke-key": { needs: "operator", query: { name: "unknown" } },
};

export const RIGHTS_CASES: Cases = { ...FILE_CASES, ...BUCKET_CASES, ...USER_CASES, ...CLUSTER_CASES };
