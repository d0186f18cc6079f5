import { useState } from "preact/hooks";
import { formatSize } from "../../base/units.ts";
import type { Folder } from "../model.ts";
import { routeOf } from "./routes.ts";
import { ask, reasonOf, useAnswer } from "./server.ts";
import { when } from "./times.ts";

/** Deleted files that can be restored. */
export function Trash() {
  const { answer, failure, again } = useAnswer("trash", () => ask<Folder>("trash", { path: "/" }));
  const [said, say] = useState("");
  const restore = async (path: string): Promise<void> => {
    try {
      await ask("restore", { path, version: 0 }, { method: "POST" });
      say(`${path} is restored.`);
      again();
    } catch (error) {
      say(reasonOf(error));
    }
  };
  return (
    <>
      <header>
        <nav aria-label="Breadcrumb">
          <a href="#/files/">All files</a>
        </nav>
        <h1>Trash</h1>
        <p class="soft">Deleted files stay here until their retention time ends, unless their bucket has no trash.</p>
      </header>
      {(said || failure) && (
        <p class="banner" role="status">
          {said || failure}
        </p>
      )}
      {answer?.incomplete ? <p class="banner warning">This list may be incomplete: {answer.incomplete}.</p> : null}
      {answer?.entries.length === 0 && !answer.incomplete && <p>The trash is empty.</p>}
      <ul class="list">
        {answer?.entries.map(({ path, sizeBytes, changedAtMs, by }) => (
          <li key={path}>
            <span>
              <a href={routeOf("file", path)}>{path}</a>
              <small>{[`deleted ${when(changedAtMs)}`, formatSize(sizeBytes), by].filter(Boolean).join(", ")}</small>
            </span>
            <button type="button" aria-label={`Restore ${path}`} onClick={() => restore(path)}>
              Restore
            </button>
          </li>
        ))}
      </ul>
      {answer?.next ? <p class="soft">The trash has more files. To list them all, run qdfs trash.</p> : null}
    </>
  );
}
