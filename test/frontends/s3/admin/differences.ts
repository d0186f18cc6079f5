/** Where the commands of mc-commands.txt answer differently on qdfs and on MinIO. Each entry must occur. */

export const DIFFERENCES = [
  {
    why: "This release of MinIO is older than the call behind `accesskey info`. qdfs answers it.",
    command: /^admin accesskey info /,
    difference: /^outcome: .* \| 1 XMinioAdminVersionMismatch$/,
  },
  {
    why: "MinIO reports the removal of a built-in policy as an internal error.",
    command: /^admin policy rm root readwrite$/,
    difference: /^outcome: 1 XMinioAdminInvalidArgument \| 1 InternalError$/,
  },
  {
    why: "In qdfs, a service account cannot create service accounts, so the next command finds none to remove.",
    command: /^admin accesskey (create backup|rm root child)/,
    difference: /^outcome: 1 (AccessDenied|XMinioInvalidIAMCredentials) \| 0$/,
  },
  {
    why: "qdfs does not tell a user whether an access key is the service account of another user, or does not exist.",
    command: /^admin user svcacct info boris backup$/,
    difference: /^outcome: 1 XMinioInvalidIAMCredentials \| 1 AccessDenied$/,
  },
  {
    why: "MinIO hides the policies of a disabled group, although they are still attached.",
    command: /^admin group info /,
    difference: /^groupPolicy: "readonly" \| none$/,
  },
  {
    why: "MinIO leaves these fields of a listed access key empty.",
    command: /^admin accesskey ls /,
    difference: /^svcaccs\.(parentUser|accountStatus|impliedPolicy|name|description): .* \| (""|false|none)$/,
  },
  {
    why: "MinIO drops the policy of a service account when it is disabled, which widens its rights. qdfs keeps it.",
    command: /^admin user svcacct info root legacy$/,
    difference: /^(impliedPolicy: none \| true|policy\.Statement\.(Action|Resource): .*)$/,
  },
];
