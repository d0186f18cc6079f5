/** A running SuperNode meets damage in a catalogue that is too large to be checked at its start. */
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { openConnection } from "../../src/adapters/storage/sqlite/driver.ts";
import { ReplaceableCatalogue } from "../../src/adapters/storage/supernode/replaceable-catalogue.ts";
import { temporaryDirs } from "../support/temporary-dirs.ts";
import { ballot, head, names, ScriptedCluster } from "./scripted-cluster.ts";

const temporary = temporaryDirs();

test.each(["listing", "eventual listing", "write", "regular check"])(
  "damage that the %s finds leads to a rebuild",
  async (finder) => {
    const cluster = await ScriptedCluster.of(3);
    const path = join(temporary(), "catalogue.db");
    const restart = (): ReplaceableCatalogue => {
      const store = new ReplaceableCatalogue(path, undefined, cluster.runtime.clock);
      cluster.catalogue = store;
      cluster.restart();
      return store;
    };
    const first = restart();
    for (const name of ["/a", "/photo"]) cluster.accept([1, 2, 3], name, ballot(5), head(1));
    cluster.runtime.advance(3000);
    cluster.superNode.stop();
    first.close();
    openConnection(path, {}, undefined).exec("CREATE TABLE padding AS SELECT zeroblob(5000000)").close();
    writeFileSync(path, readFileSync(path, "latin1").replaceAll("ann", "anl"), "latin1");

    const store = restart();
    cluster.runtime.advance(3000);
    expect(store.wasReplaced).toBe(false);
    if (finder === "write") cluster.accept([1, 2, 3], "/photo", ballot(6), head(1));
    if (!finder.endsWith("listing")) {
      cluster.runtime.advance(finder === "write" ? 3000 : 310_000);
      expect(store.wasReplaced).toBe(true);
    }
    const listed = await cluster.list({ eventual: finder === "eventual listing" });
    expect([names(listed), listed.incomplete, listed.entries[0]?.by, cluster.ended]).toEqual([
      ["/a@1", "/photo@1"],
      "",
      "ann",
      [],
    ]);
    cluster.superNode.stop();
    store.close();
  },
);
