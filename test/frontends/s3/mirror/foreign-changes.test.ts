import { expect, test } from "bun:test";
import { LONG } from "../../../support/long.ts";
import { openSite } from "./site.ts";

for (const hasFeed of LONG ? [true, false] : [true])
  for (const when of ["while the mirror runs", "between two runs", "in a gap of the target's feed"])
    test(`a change at the target is reported or repaired: ${when}, source ${hasFeed ? "with" : "without"} a feed`, async () => {
      const site = await openSite({ hasFeed });
      const { client, source, until } = site;
      const options = { everyMs: 3_600_000 };
      for (const key of "abc") source.write(key, "original");
      const mirror = await site.start(options);
      site.wait(8_000);
      if (when === "between two runs") mirror.stop();
      if (when.includes("gap")) {
        const revisions = mirror.client.revisions.bind(mirror.client);
        mirror.client.revisions = (directory) => {
          mirror.client.revisions = revisions;
          return revisions(directory, "");
        };
      }
      await until(Promise.all([client.put("/photos/a", Buffer.from("changed")), client.remove("/photos/b")]));
      if (when === "between two runs") await site.start(options);
      site.wait(20_000);
      expect((await until(site.mirrors.state("photos"))).failed.map(({ key }) => key)).toEqual(["a"]);
      expect(await site.contents("a")).toStrictEqual(["original", "changed"]);
      expect(await site.contents("b")).toStrictEqual(["original", undefined, "original"]);
      await until(client.remove("/photos/a"));
      site.wait(10_000);
      expect((await until(site.mirrors.state("photos"))).failed).toEqual([]);
      expect(await site.differences()).toEqual({});
    });
