/**
 * The commands that we print with a token in them. All users of a machine can see the arguments of a process, so the token is in
 * the environment, or an argument of the shell's own `echo`.
 */
import { shellCommand } from "../base/shell.ts";

export function loginCommand(token: string): string {
  return shellCommand`echo ${token} | qdfs login`;
}

export function joinCommand(token: string): string {
  return shellCommand`QDFS_SUPERNODE=${token} qdfs datanode --data DIR --host HOST`;
}
