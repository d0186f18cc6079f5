import { useState } from "preact/hooks";
import { shellCommand } from "../../../../core/base/shell.ts";
import { formatSize } from "../../../../core/base/units.ts";
import type { Node, NodeFiles } from "../../models/model.ts";
import { Loaded } from "../common/loaded.tsx";
import { Failure } from "../common/notice.tsx";
import { Command, ExactName, State } from "../common/parts.tsx";
import { routeOf } from "../common/routes.ts";
import { ask, useAnswer } from "../common/server.ts";

const AGAIN_MS = 5_000;
const COPY_WORDS = { current: "held", behind: "older version", absent: "missing", unknown: "unknown" };

/** The files that a DataNode should hold, a page at a time, and whether it does. */
export function NodeFileList({ node: { id, answers }, hasPeers }: { readonly node: Node; readonly hasPeers: boolean }) {
  /** The paths after which this page and the earlier ones begin, the last first. */
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const [after = ""] = cursors;
  const files = useAnswer(`${answers} ${after}`, () => ask<NodeFiles>("node-files", { node: id, after }), AGAIN_MS);
  return (
    <section>
      <h2>Files</h2>
      {hasPeers && <p class="soft">The content of large files is spread over all nodes, and is not checked here.</p>}
      <Loaded from={files}>
        {({ entries, next, incomplete }) => (
          <>
            <Failure>{incomplete === "" ? undefined : `This list may be incomplete: ${incomplete}.`}</Failure>
            {entries.length === 0 && incomplete + next + after === "" && <p class="soft">No file is assigned to this node.</p>}
            <table hidden={entries.length === 0}>
              <thead>
                <tr>
                  <th>File</th>
                  <th class="number">Size</th>
                  <th>On this node</th>
                </tr>
              </thead>
              <tbody>
                {entries.map(({ path, sizeBytes, copy }) => (
                  <tr key={path}>
                    <td class="place">
                      <a href={routeOf("file", path)}>
                        <ExactName name={path} />
                      </a>
                    </td>
                    <td class="number">{formatSize(sizeBytes)}</td>
                    <td>
                      <State severity={copy === "current" ? "note" : "warning"}>{COPY_WORDS[copy]}</State>
                    </td>
                  </tr>
                ))}
              </tbody>
            </table>
            {next + after !== "" && (
              <div class="row">
                <button type="button" disabled={after === ""} onClick={() => setCursors(cursors.slice(1))}>
                  Previous
                </button>
                <button type="button" disabled={next === ""} onClick={() => setCursors([next, ...cursors])}>
                  Next
                </button>
              </div>
            )}
          </>
        )}
      </Loaded>
      <Command>{shellCommand`qdfs ls -r --node ${id}`}</Command>
    </section>
  );
}
