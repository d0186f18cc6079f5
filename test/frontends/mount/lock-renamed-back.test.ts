/** A mount that has lost its lock cannot write the file, although the file has left its name and come back meanwhile. */
import { expect, test } from "bun:test";
import { Leases } from "../../../src/client/files/leases.ts";
import { errnoOf, Stage } from "./mounted.ts";

test(
  "a holder that has followed a rename and is taken over cannot append after the file is renamed back",
  new Stage().scene(async ({ mount, client, root, wait, text }) => {
    const [frozen, other] = [await mount({ sharesLocks: true }), await mount({ sharesLocks: true })];
    await client.put(`${root}/f`, Buffer.from("0123456789"));
    const log = await frozen.open("f", "a");
    await log.lock("exclusive");
    const [{ id }] = (await client.leases.read(`${root}/f`, 1000)).leases;
    await other.rename("f", "g");
    await wait(2500);

    // The holder's renewals hang from here on.
    const { set } = Leases.prototype;
    const thawed = Promise.withResolvers();
    Leases.prototype.set = async function (...inputs) {
      if (inputs[1].lease.id === id) await thawed.promise;
      return await set.apply(this, inputs);
    };
    try {
      await wait(2100);
      const file = await other.open("g", "r+");
      await file.lock("exclusive", { waitUntil: new AbortController().signal });
      await file.write("Y", 0);
      await file.sync();
      await other.rename("g", "f");
      await log.write("late");
      const synced = errnoOf(log.sync());
      await wait(500);
      thawed.resolve();
      expect([await synced, await text("f")]).toEqual(["EIO", "Y123456789"]);
    } finally {
      thawed.resolve();
      Leases.prototype.set = set;
      await errnoOf(log.close());
      for (const { files } of [frozen, other]) await files.stop();
    }
  }),
);
