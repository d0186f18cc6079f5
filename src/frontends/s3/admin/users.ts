/** The calls of `mc admin user` and `mc admin group`. */
import * as v from "valibot";
import {
  addToGroup,
  attachPolicies,
  inOrder,
  putUser,
  ROOT_USER,
  removeFromGroup,
  removeGroup,
  removeUser,
  requireGroup,
  requireUser,
  setGroupEnabled,
  setUserEnabled,
} from "../../iam/users/changes.ts";
import type { Group, User, Users } from "../../iam/users/model.ts";
import { UsersError } from "../../iam/users/users-error.ts";
import { type AdminCall, bodyOf, isEnabledIn, notManager, parameter, type Routes, statusOf, timeOf } from "./admin-call.ts";
import { AdminError, invalidArgument } from "./admin-error.ts";

const NewUser = v.object({ secretKey: v.string(), status: v.nullish(v.string(), ""), policy: v.nullish(v.string(), "") });

const Members = v.object({
  group: v.string(),
  members: v.nullish(v.array(v.string()), []),
  groupStatus: v.nullish(v.string(), ""),
  isRemove: v.nullish(v.boolean(), false),
});

export const USER_ROUTES: Routes = {
  "PUT add-user": { handler: addUser, sealed: "request" },
  "DELETE remove-user": { handler: deleteUser },
  "PUT set-user-status": { handler: setUserStatus },
  "GET user-info": { handler: userInfo, openTo: "users" },
  "GET list-users": { handler: listUsers, sealed: "answer" },
  "PUT update-group-members": { handler: updateMembers },
  "PUT set-group-status": { handler: setGroupStatus },
  "GET group": { handler: groupInfo },
  "GET groups": { handler: async (call) => [...(await call.users()).groups.keys()].sort() },
};

/** Scripts remove or export every user that is listed, so the stand-in for the root key is left out. */
export function listedUsers({ users }: Users): User[] {
  return [...users.values()].filter(({ name, needsSecret }) => name !== ROOT_USER || needsSecret !== true);
}

/** The groups of each user that has any, sorted by name. */
export function groupsByMember({ groups }: Users): ReadonlyMap<string, readonly Group[]> {
  const byMember = new Map<string, Group[]>();
  for (const group of [...groups.values()].sort((a, b) => (a.name < b.name ? -1 : 1)))
    for (const member of group.members) byMember.get(member)?.push(group) ?? byMember.set(member, [group]);
  return byMember;
}

async function addUser(call: AdminCall): Promise<void> {
  const name = parameter(call, "accessKey");
  const { secretKey, status, policy } = bodyOf(call, NewUser);
  const attach = policy === "" ? [] : [attachPolicies({ user: name }, policy.split(","))];
  try {
    await call.change(inOrder(putUser(name, secretKey, isEnabledIn(status || "enabled")), ...attach));
  } catch (error) {
    const isTaken = error instanceof UsersError && error.refusal === "NameInUse";
    throw isTaken ? new AdminError("XMinioInvalidIAMCredentials", error.message, 403) : error;
  }
}

async function deleteUser(call: AdminCall): Promise<void> {
  const name = parameter(call, "accessKey");
  if (name === call.accessKey) throw new AdminError("XMinioIAMActionNotAllowed", "A user cannot remove itself.");
  await call.change(removeUser(name));
}

async function setUserStatus(call: AdminCall): Promise<void> {
  const name = parameter(call, "accessKey");
  if (name === call.accessKey) throw invalidArgument("A user cannot change its own status.");
  await call.change(setUserEnabled(name, isEnabledIn(parameter(call, "status"))));
}

async function userInfo(call: AdminCall): Promise<object> {
  const name = parameter(call, "accessKey");
  if (!call.isManager && name !== call.self) throw notManager();
  const all = await call.users();
  return describeUser(requireUser(all, name), groupsByMember(all));
}

async function listUsers(call: AdminCall): Promise<object> {
  const all = await call.users();
  const groups = groupsByMember(all);
  return Object.fromEntries(listedUsers(all).map((user) => [user.name, describeUser(user, groups)]));
}

function describeUser(user: User, groups: ReadonlyMap<string, readonly Group[]>): object {
  return {
    policyName: user.policies.join(",") || undefined,
    status: statusOf(user),
    memberOf: groups.get(user.name)?.map(({ name }) => name),
    updatedAt: timeOf(user.updatedAtMs),
  };
}

/** A removal without members removes the group itself. */
async function updateMembers(call: AdminCall): Promise<void> {
  const { group, members, groupStatus, isRemove } = bodyOf(call, Members);
  const status = groupStatus === "" ? [] : [setGroupEnabled(group, isEnabledIn(groupStatus))];
  if (!isRemove) await call.change(inOrder(addToGroup(group, members), ...status));
  else await call.change(members.length === 0 ? removeGroup(group) : inOrder(removeFromGroup(group, members), ...status));
}

async function setGroupStatus(call: AdminCall): Promise<void> {
  await call.change(setGroupEnabled(parameter(call, "group"), isEnabledIn(parameter(call, "status"))));
}

async function groupInfo(call: AdminCall): Promise<object> {
  const group = requireGroup(await call.users(), parameter(call, "group"));
  const { name, members, policies, updatedAtMs } = group;
  return { name, status: statusOf(group), members, policy: policies.join(","), updatedAt: timeOf(updatedAtMs) };
}
