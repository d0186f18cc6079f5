/** A cluster for the admin API, and a way to call its handlers on users in memory. */

import { realRuntime } from "../../../../src/adapters/runtime/runtime.ts";
import { serveUpS3 } from "../../../../src/cli/serve/up-s3.ts";
import {
  addServiceAccount,
  addToGroup,
  addUser,
  attachPolicies,
  inOrder,
  ROOT_USER,
} from "../../../../src/frontends/iam/users/changes.ts";
import { NO_USERS } from "../../../../src/frontends/iam/users/model.ts";
import { ROUTES } from "../../../../src/frontends/s3/admin/routes.ts";
import { parseRequest } from "../../../../src/frontends/s3-protocol/request.ts";
import { ServedS3 } from "../served.ts";

export const { random } = realRuntime("warn");

export function startS3(kind) {
  return ServedS3.start({}, kind === "secure" ? (admin) => serveUpS3(realRuntime("warn"), admin, 0) : undefined);
}

const context = { nowMs: Date.UTC(2030, 0), random, isS3Key: (name) => name === "root-key" };

export class UsersInMemory {
  users = inOrder(
    ...["anna", "boris"].flatMap((name) => [
      addUser(name, `${name}-secret`),
      addServiceAccount(name, `of-${name}`, { secretKey: `hidden-${name}` }),
    ]),
    addToGroup("staff", ["anna"]),
    attachPolicies({ group: "staff" }, ["readonly"]),
  )(NO_USERS, context);

  /** `accessKey` is "root-key" for a manager, or the name of an ordinary user. */
  async call(accessKey, route, query = {}, body = "") {
    const isManager = accessKey === "root-key";
    const result = await ROUTES.get(route).handler({
      ...context,
      request: parseRequest("GET", `/?${new URLSearchParams(query)}`, []),
      text: typeof body === "string" ? body : JSON.stringify(body),
      accessKey,
      self: isManager ? ROOT_USER : accessKey,
      isManager,
      users: async () => this.users,
      change: async (change) => {
        const before = this.users;
        this.users = change(before, context);
        return { before, after: this.users };
      },
      setQuota: async (_, quotaBytes) => {
        this.quotaBytes = quotaBytes;
      },
    });
    return result && JSON.parse(JSON.stringify(result));
  }
}
