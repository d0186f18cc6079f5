/**
 * Stores what the directory has said about people. Each write replaces the whole register of users, and returns only when all
 * gateways apply it. So the edits that arrive during one write share the next.
 */
import { S3Error } from "../../s3-protocol/s3-error.ts";
import { NO_ACCOUNT, type SessionSource } from "../signed-sessions.ts";
import { editPeople, type PeopleEditor } from "../users/ldap-people.ts";
import type { Users } from "../users/model.ts";

/** It may run again after a lost race, and must not throw. */
type Edit = (editor: PeopleEditor) => void;

export class PeopleWriter {
  readonly #source: Pick<SessionSource, "register">;
  #next: { readonly edits: Edit[]; readonly stored: Promise<Users> } | undefined;
  #previous: Promise<unknown> = Promise.resolve();

  constructor(source: Pick<SessionSource, "register">) {
    this.#source = source;
  }

  /** Returns the users after the write. @throws S3Error ServiceUnavailable, and as a put */
  write(edit: Edit): Promise<Users> {
    if (this.#next === undefined) {
      const edits: Edit[] = [];
      const stored = this.#previous.then(() => this.#store(edits));
      this.#next = { edits, stored };
      this.#previous = Promise.allSettled([stored]);
    }
    this.#next.edits.push(edit);
    return this.#next.stored;
  }

  async #store(edits: readonly Edit[]): Promise<Users> {
    this.#next = undefined;
    const register = this.#source.register();
    if (register === undefined) throw new S3Error("ServiceUnavailable", NO_ACCOUNT);
    const change = editPeople((editor) => {
      for (const edit of edits) edit(editor);
    });
    return (await register.change(change, { isS3Key: () => false })).after;
  }
}
